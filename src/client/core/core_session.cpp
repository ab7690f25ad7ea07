#include <algorithm>
#include <iterator>

#include "client/core/core_section.hpp"
#include "client/core/session_link.hpp"

// The client core's sessions: how one begins, is lost and followed by the next, and who is told.
namespace zkr::detail {

void client_core::on_session_event(const session_link& from, const transport::session_event& event) {
  if (event.what == transport::session_event::kind::connected) record_session(from, event);
  section held(*this);
  if (&from != link_.get()) return;
  if (machine_.earlier() && take_earlier_session_event(held, event)) return;
  if (needs_chroot(event)) return look_for_chroot(held, event);
  take_session_event(held, event);
}

void client_core::on_trouble(const session_link& from, std::string_view what) {
  const std::scoped_lock lock(mutex_);
  if (&from == link_.get()) trouble_ = what;
}

void client_core::on_open_failed(const session_link& from, const error& why) {
  bool connect_waits = false;
  {
    section held(*this);
    if (&from != link_.get()) return;
    connect_waits = options_.start == start_mode::wait && machine_.info().generation == 1 &&
                    machine_.info().state == session_state::connecting;
    if (connect_waits) {
      start_problem_ = why;
    } else {
      session_over(held, why.code());
    }
  }
  if (connect_waits) {
    (void)begin_close();
  } else {
    log(log_level::error, why.message());
  }
}

std::optional<error> client_core::start_problem() const {
  const std::scoped_lock lock(mutex_);
  return start_problem_;
}

std::string client_core::servers() const {
  const std::scoped_lock lock(mutex_);
  return hosts_;
}

std::string client_core::trouble() const {
  const std::scoped_lock lock(mutex_);
  return trouble_;
}

void client_core::take_session_event(section& held, const transport::session_event& event) {
  using kind = transport::session_event::kind;
  auto cause = errc::ok;
  switch (event.what) {
    case kind::connected: {
      queue_.transport_changed();
      trouble_.clear();
      refusal_.clear();
      // A new session is resumed before its first use if the connection was lost during the login.
      const bool is_first = machine_.info().id == 0;
      auto greeting = event;
      if (is_first && !(options_.resume && machine_.info().generation == 1)) greeting.resumed = false;
      if (greeting.resumed && is_first) ephemerals_.session_resumed();
      machine_.connected(greeting);
      if (greeting.resumed) {
        keeper_.reattached(greeting);
      } else {
        keeper_.session_began(greeting);
      }
      const auto can = link_->wire().what_it_can();
      // ClickHouse Keeper cannot resume a session, so leaving a slow server would lose all grants at once.
      keeper_.can_leave_server(can.can_leave_server && !event.clickhouse_keeper);
      support_.connected(event.clickhouse_keeper, can.exact_zxid);
      // A transport sends again what it was told, and on its first connection it was told nothing: the session may be another
      // process's. Credentials go before the watches, because ZooKeeper 3.9.6 drops missed events that we may not read.
      if (is_first || !can.resends_auth) {
        for (const auto& entry : auth_) submit_auth(entry);
      }
      if (greeting.resumed && !can.rearms_watches) rearm_watches();
      if (greeting.resumed) search_for_strays();
      break;
    }
    case kind::disconnected:
      queue_.transport_changed();
      machine_.disconnected(event.at);
      keeper_.disconnected();
      drop_trees(held);
      strays_.stop();
      alarms_.set(alarm::stray_search, no_deadline);
      hold_queue_if_needed();
      cause = errc::connection_loss;
      break;
    case kind::expired: return session_over(held, errc::session_lost);
    case kind::auth_failed: refusal_ = event.reason; return session_over(held, errc::auth_failed);
  }
  arm_loss_timer();
  announce(held, cause);
}

void client_core::arm_loss_timer() { alarms_.set(alarm::session_loss, machine_.lost_at()); }

void client_core::session_over(section& held, errc cause) {
  if (machine_.info().state == session_state::lost || machine_.info().state == session_state::closed) return;
  retire_link(held);
  greeting_.reset();
  // What waits for a first session can wait for the next attempt, unless it was meant for one that was saved.
  const bool none_yet = machine_.info().id == 0 && cause != errc::auth_failed &&
                        options_.on_session_loss == session_loss::reopen &&
                        !(options_.resume && machine_.info().generation == 1);
  machine_.over(cause, runtime().clock().now());
  arm_loss_timer();
  keeper_.session_over(error(errc::session_lost, "lease"));
  last_zxid_ = 0;
  ephemerals_.session_over();
  creates_in_doubt_ = false;
  recipe_znodes_.session_over();
  strays_.session_over();
  alarms_.set(alarm::stray_search, no_deadline);
  queue_.hold(false);
  const auto code = cause == errc::auth_failed ? errc::auth_failed : errc::session_lost;
  // What was on its way or waiting belonged to this session. Nothing of it is repeated on the next.
  if (none_yet) {
    fail_pinned(held, code);
  } else {
    fail_all(held, code, watch_event_type::session_lost);
  }
  announce(held, cause);
  go_on(machine_.reopen_delay());
}

/// Begins what is next, where anything is: the next session, or the end of one that was given up.
void client_core::go_on(duration after) {
  const bool first_is_pending = machine_.info().state == session_state::connecting;  // after a predecessor's session
  if (options_.on_session_loss == session_loss::stay_closed && !machine_.earlier() && !first_is_pending) return;
  alarms_.set(alarm::reopen, runtime().clock().now() + after);
}

// Ends the calls that were meant for this session and no other; none has been sent.
void client_core::fail_pinned(section& held, errc code) {
  for (auto& one : queue_.take_if([](const call& it) { return it.generation != 0; })) {
    fail(held, one, code);
    held.todo.dropped.push_back(std::move(one));
  }
}

// Ends every call with `code` and every one-shot watch with `event`.
void client_core::fail_all(section& held, errc code, watch_event_type event) {
  auto sent = in_flight_.take_all();
  std::stable_sort(sent.begin(), sent.end(), [](const auto& a, const auto& b) { return a->submitted < b->submitted; });
  auto& all = held.todo.dropped;
  std::move(sent.begin(), sent.end(), std::back_inserter(all));
  for (auto& one : queue_.take_if([](const call&) { return true; })) all.push_back(std::move(one));
  for (const auto& one : all) fail(held, one, code);
  drop_trees(held);
  for (auto& [path, one] : watches_.take_all()) {
    auto run = [handler = std::move(one.handler), event, path = path]() mutable {
      handler({.type = event, .path = path});
    };
    if (one.where->push(std::move(run))) held.todo.kicks.push_back(one.where);
  }
}

void client_core::announce(section& held, errc cause) {
  machine_.because(cause);
  const auto& info = machine_.info();
  held.todo.sessions.push_back(info);
  std::erase_if(listeners_, [](const listening& one) { return one.way.expired(); });
  for (const auto& one : listeners_) {
    const bool kick = inner_strand_->push([weak = one.way, info, cause] {
      if (const auto who = weak.lock()) who->on_session(info, cause);
    });
    if (kick) held.todo.kicks.push_back(inner_strand_);
  }
}

void client_core::listen(const std::shared_ptr<session_listener>& who, std::shared_ptr<void> keep) {
  section held(*this);
  listeners_.push_back({who.get(), who});
  const auto now = machine_.info();
  if (keep && now.state != session_state::closed) {
    const auto* const name = keep.get();
    kept_.emplace(name, std::exchange(keep, nullptr));
  }
  const bool kick = inner_strand_->push([weak = std::weak_ptr(who), now, last = std::move(keep)] {
    if (const auto one = weak.lock()) one->on_session(now, errc::ok);
  });
  if (kick) held.todo.kicks.push_back(inner_strand_);
}

void client_core::stop_listening(const session_listener* who) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(listeners_, [who](const listening& one) { return one.who == who; });
}

std::shared_ptr<void> client_core::let_go(const void* what) {
  const std::scoped_lock lock(mutex_);
  const auto found = kept_.extract(what);
  return found ? found.mapped() : nullptr;
}

session_info client_core::session() const {
  const std::scoped_lock lock(mutex_);
  auto info = machine_.info();
  if (closing_) info.state = session_state::closed;
  return info;
}

std::int64_t client_core::last_zxid() const {
  const std::scoped_lock lock(mutex_);
  return last_zxid_;
}

bool client_core::closed() const { return session().state == session_state::closed; }

}  // namespace zkr::detail
