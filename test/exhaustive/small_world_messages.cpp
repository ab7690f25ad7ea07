#include <fmt/format.h>

#include <algorithm>

#include "exhaustive/small_world.hpp"
#include "recipes/support/frames.hpp"
#include "recipes/support/operation_kinds.hpp"
#include "wire/codec.hpp"

// The way of a message: from a machine to the server and back, and what becomes of it when the connection is lost.
namespace zkr::exhaustive {

using namespace recipes;
using recipes::testing::asks_for_watch;
using recipes::testing::decoded;
using recipes::testing::handshake_frame;
using recipes::testing::request_frame;
using recipes::testing::set_watches_frame;
using recipes::testing::split;
using recipes::testing::take_handshake;
using recipes::testing::watched_path;

namespace {

constexpr std::int32_t session_timeout_ms = 10'000;

}  // namespace

// ---- the client -----------------------------------------------------------------------------------------------------

void small_world::send(contender& one, outgoing what) {
  if (!one.connected) {
    one.waiting.push_back(std::move(what));
    return;
  }
  what.xid = what.sets_watches ? wire::xid_set_watches : ++one.last_xid;
  one.unanswered.push_back(what);
  one.to_server.push_back(std::move(what));
}

void small_world::deliver(int who) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  const auto message = std::move(one.to_client.front());
  one.to_client.pop_front();
  if (message.what == incoming::kind::closed) return lose_connection(who);
  one.last_zxid = std::max(one.last_zxid, message.zxid);
  if (message.what == incoming::kind::event) return take_event(one, who, message);
  one.unanswered.pop_front();
  if (message.asked.sets_watches) return;
  const auto& asked = message.asked.what;
  const auto& value = *message.value;
  const bool on_nothing =
      !value && value.error().code() == errc::no_node && std::holds_alternative<check_exists>(asked);
  if (asks_for_watch(asked) && (value || on_nothing)) {
    const auto type = std::holds_alternative<list_children>(asked) ? watch_kind::child
                      : on_nothing                                 ? watch_kind::exist
                                                                   : watch_kind::data;
    one.watches.push_back({type, watched_path(asked), message.asked.which});
  }
  tell(who, reply{message.asked.which, value}, fmt::format("reply {} {}", message.asked.which, to_text(value)));
}

void small_world::take_event(contender& one, int who, const incoming& event) {
  const auto of_this = [&](const watch& armed) {
    if (armed.path != event.path) return false;
    switch (event.type) {
      case wire::event_type::created:
      case wire::event_type::data_changed: return armed.kind != watch_kind::child;
      case wire::event_type::children_changed: return armed.kind == watch_kind::child;
      default: return true;
    }
  };
  const auto first = std::stable_partition(one.watches.begin(), one.watches.end(),
                                           [&](const watch& armed) { return !of_this(armed); });
  const std::vector<watch> fired(first, one.watches.end());
  one.watches.erase(first, one.watches.end());
  auto type = watch_event_type::removed;
  if (event.type == wire::event_type::created) type = watch_event_type::created;
  if (event.type == wire::event_type::data_changed) type = watch_event_type::data_changed;
  if (event.type == wire::event_type::children_changed) type = watch_event_type::children_changed;
  for (const auto& armed : fired) {
    tell(who, watch_fired{armed.which, type}, fmt::format("watch {} {}", armed.which, zkr::to_string(type)));
  }
}

/// The client notices: transactions under way are lost, reads will be sent once more.
void small_world::lose_connection(int who) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  one.connected = false;
  one.to_client.clear();
  std::vector<outgoing> lost;
  std::deque<outgoing> repeated;
  for (auto& asked : one.unanswered) {
    if (asked.sets_watches) continue;
    if (recipes::testing::is_transaction(asked.what)) {
      lost.push_back(std::move(asked));
    } else {
      repeated.push_back(std::move(asked));
    }
  }
  one.unanswered.clear();
  for (auto& waits : one.waiting) repeated.push_back(std::move(waits));
  one.waiting = std::move(repeated);
  tell(who, suspended{}, "suspended");
  for (const auto& asked : lost) {
    tell(who, reply{asked.which, recipes::testing::lost_reply(asked.what)}, fmt::format("reply {} lost", asked.which));
  }
}

void small_world::connect(int who) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  for (const bool again : {false, true}) {
    // The connection of before may be at the server yet; it has to let go of its session.
    if (again) {
      server_.end_lag();  // refused by a member that knows less than the client: another one, then
      lagging_ = false;
    }
    const auto link = server_.open({}, now_);
    server_.receive(link, handshake_frame(one.session, one.password, one.last_zxid, session_timeout_ms), now_);
    const auto answer = take_handshake(server_.output(link));
    if (!answer) continue;
    one.to_server.clear();
    one.at_server = 0;
    if (answer->session_id != 0) one.at_server = link;
    one.lags = lagging_;
    if (one.session == 0) {
      owners_[answer->session_id] = fmt::format("s{}.{}", who, ++one.sessions);
      if (lagging_) seen_by_lagging_ = nodes_text();
    }
    one.session = answer->session_id;
    one.password = answer->password;
    one.connected = answer->session_id != 0;
    collect();
    return;
  }
}

void small_world::reconnect(int who) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  const bool resumes = one.session != 0;
  const auto before = one.session;
  connect(who);
  if (!resumes) {
    for (auto& asked : std::exchange(one.waiting, {})) send(one, std::move(asked));
    return one.started ? tell(who, session_begun{}, "session_begun") : void();
  }
  if (!one.connected) {
    one.waiting.clear();
    one.watches.clear();
    one.last_zxid = 0;
    const auto over = [&] { tell(who, session_over{}, "session_over"); };
    one.session = before;  // what the machine knows until it is told
    if (one.started) over();
    one.held.reset();
    one.session = 0;
    one.password.clear();
    return;
  }
  if (!one.watches.empty()) send(one, {.sets_watches = true});
  for (auto& asked : std::exchange(one.waiting, {})) send(one, std::move(asked));
  tell(who, reconnected{}, "reconnected");
}

// ---- the server -----------------------------------------------------------------------------------------------------

void small_world::serve(int who) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  const auto asked = std::move(one.to_server.front());
  one.to_server.pop_front();
  std::vector<std::string> paths[3];
  std::string frame;
  if (asked.sets_watches) {
    for (const auto& armed : one.watches) paths[static_cast<std::size_t>(armed.kind)].push_back(armed.path);
    frame = set_watches_frame(one.last_zxid, paths[0], paths[1], paths[2]);
  } else {
    frame = request_frame(asked.xid, asked.what);
  }
  server_.receive(one.at_server, frame, now_);
  const auto zxid = server_.state().last_zxid();
  if (zxid > labelled_) writers_[labelled_ = zxid] = fmt::format("{}:{}", owner_label(one.session), asked.xid);
  if (one.lags && recipes::testing::is_transaction(asked.what)) seen_by_lagging_ = nodes_text();
  collect();
}

// Takes what the server has to say and hands it to the clients' ends; nothing of it is delivered yet.
void small_world::collect() {
  labelled_ = std::max(labelled_, server_.state().last_zxid());
  std::vector<backend::connection_id> ready;
  server_.take_ready(ready);
  for (const auto id : ready) {
    const auto found = std::find_if(all_.begin(), all_.end(), [&](const contender& c) { return c.at_server == id; });
    auto& output = server_.output(id);
    const bool hears = found != all_.end() && found->connected && !found->finished;
    if (hears) {
      auto next = found->unanswered.begin();
      for (const auto& queued : found->to_client) next += queued.what == incoming::kind::reply ? 1 : 0;
      for (auto& got : split(output)) {
        incoming message{.zxid = got.zxid};
        if (got.event) {
          message.what = incoming::kind::event;
          message.type = got.event->type;
          message.path = got.event->path;
        } else {
          message.asked = *next++;
          message.value =
              message.asked.sets_watches ? result<reply_value>(reply_value()) : decoded(message.asked.what, got);
        }
        found->to_client.push_back(std::move(message));
      }
    }
    output.clear();
    if (!server_.is_closing(id)) continue;
    server_.disconnect(id);
    if (found == all_.end()) continue;
    found->at_server = 0;
    found->to_server.clear();
    if (hears) found->to_client.push_back({.what = incoming::kind::closed});
  }
}

}  // namespace zkr::exhaustive
