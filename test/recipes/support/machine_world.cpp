#include "recipes/support/machine_world.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "recipes/support/actions_text.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes::testing {
namespace {

std::string outcome_text(const result<reply_value>& value) {
  return value
             ? "ok"
             : std::string(to_string(value.error().code())) + (value.error().outcome() == outcome::unknown ? "?" : "");
}

constexpr const char* event_names[] = {"start",       "reply",        "watch_fired",   "timer_fired", "suspended",
                                       "reconnected", "session_over", "session_begun", "grant_given", "grant_ended",
                                       "cancel",      "release",      "shut_down"};

}  // namespace

int machine_world::add_client() {
  clients_.emplace_back();
  clients_.back().session = server.open_session();
  clients_.back().seen = server.snapshot();
  return static_cast<int>(clients_.size()) - 1;
}

int machine_world::add_machine(int client, std::unique_ptr<machine> algorithm) {
  const auto which = static_cast<int>(players_.size());
  auto& one = players_.emplace_back();
  one.algorithm = std::move(algorithm);
  one.client = client;
  one.make_uuid = [&one, which] { return fmt::format("{:08x}-0000-0000-0000-{:012x}", which, ++one.uuids); };
  return which;
}

void machine_world::start_machine(int player) { tell(player, start{}); }

void machine_world::tell(int which, const event& what) {
  auto& one = at(which);
  if (one.finished) return;
  auto line = fmt::format("p{} <- {}", which, event_names[what.index()]);
  if (const auto* answer = std::get_if<reply>(&what))
    line += fmt::format(" #{} {}", answer->tag, outcome_text(answer->value));
  if (const auto* fired = std::get_if<watch_fired>(&what))
    line += fmt::format(" #{} {}", fired->tag, to_string(fired->type));
  note(std::move(line));

  const auto& of = clients_.at(static_cast<std::size_t>(one.client));
  context with{.session_id = of.session, .make_uuid = &one.make_uuid};
  actions out;
  one.algorithm->on(what, with, out);
  for (const auto& action : out) {
    if (one.finished) return fail("an action after finish");
    perform(which, action);
  }
}

void machine_world::message(int which, const std::any& what) {
  auto& one = at(which);
  note(fmt::format("p{} <- message", which));
  context with{.session_id = session_of(one.client), .make_uuid = &one.make_uuid};
  actions out;
  one.algorithm->on_message(what, with, out);
  for (const auto& action : out) perform(which, action);
}

void machine_world::perform(int which, const action& what) {
  auto& one = at(which);
  auto& of = clients_.at(static_cast<std::size_t>(one.client));
  note(fmt::format("p{} -> {}", which, to_text(what)));
  if (const auto* asked = std::get_if<request>(&what)) {
    if (server.alive(of.session)) of.out.push_back({which, asked->tag, asked->operation});
  } else if (const auto* timer = std::get_if<start_timer>(&what)) {
    one.timers.push_back(timer->tag);
  } else if (const auto* stopped = std::get_if<stop_timer>(&what)) {
    std::erase(one.timers, stopped->tag);
  } else if (const auto* asked_grant = std::get_if<take_grant>(&what)) {
    grant_asked(which, *asked_grant);
  } else if (std::holds_alternative<suspend_check>(what)) {
    if (one.grant) one.grant->checked = false;
  } else if (const auto* moved = std::get_if<move_grant>(&what)) {
    grant_moved(which, *moved);
  } else if (std::holds_alternative<end_grant>(what)) {
    one.grant.reset();
  } else if (const auto* said = std::get_if<emit_action>(&what)) {
    if (said->what == emit_adopted || said->what == emit_disowned) return;  // These are for the client.
    one.said.push_back(*said);
    if (said->what == emit_report || said->what == emit_downgraded || remarks.count(said->what) != 0) return;
    if (one.verdict) fail("two verdicts");
    one.verdict = true;
    if (said->what == emit_failed && one.was_given) fail("`failed` after a grant");
    if (said->what == emit_failed) {
      const auto why = said->problem ? said->problem->code() : errc::ok;
      const bool asked_for = why == errc::cancelled || why == errc::closed || allowed_failures.count(why) != 0;
      if (why == errc::ok || (!asked_for && !tampered)) fail("`failed` without a reason");
    }
    if (said->what == emit_released && !one.was_given) fail("`released` without a grant");
  } else if (std::holds_alternative<finish>(what)) {
    one.finished = true;
    check_finish(which);
  }
}

void machine_world::grant_asked(int which, const take_grant& asked) {
  auto& one = at(which);
  if (one.grant || one.was_given) return fail("a second grant");
  if (!tampered) {
    const auto found = server.nodes().find(asked.path);
    if (found == server.nodes().end()) return fail("a grant without a node");
    const auto& stat = found->second.stat;
    if (stat.ephemeral_owner != clients_.at(static_cast<std::size_t>(one.client)).session) {
      return fail("a grant for a node of another session");
    }
    if (stat.czxid != asked.fencing_token) return fail("a token that is not the node's");
    if (!check_holds(asked)) return fail("a grant whose check fails");
  }
  one.grant = grant_state{asked};
}

void machine_world::grant_moved(int which, const move_grant& to) {
  auto& one = at(which);
  if (!one.grant || !one.grant->given) return fail("a grant is moved that was not given");
  one.grant->asked.path = to.path;
  one.grant->asked.check_path = to.check_path;
  one.grant->asked.check_version = to.check_version;
  one.grant->checked = true;
  if (tampered) return;
  const auto found = server.nodes().find(to.path);
  if (found == server.nodes().end()) return fail("a grant is moved to no node");
  if (found->second.stat.ephemeral_owner != session_of(one.client)) {
    return fail("a grant is moved to a node of another session");
  }
  check_together(which);
}

void machine_world::check_finish(int which) {
  auto& one = at(which);
  if (!one.verdict) fail("the end without a word");
  if (!one.timers.empty() && server.alive(session_of(one.client))) fail("the end with a timer running");
  if (one.grant) one.grant.reset();
  if (!shared_nodes && !node_of(which).empty()) fail("a node is left behind: " + node_of(which));
  for (const auto& asked : clients_.at(static_cast<std::size_t>(one.client)).out) {
    const auto text = to_text(asked.what);
    const bool makes_ephemeral = text.find(" ephemeral") != std::string::npos;
    if (asked.player == which && makes_ephemeral) fail("the end with a create under way");
  }
}

std::string machine_world::node_of(int which) const {
  const auto session = session_of(client_of(which));
  if (!server.alive(session)) return {};
  for (const auto& [path, entry] : server.nodes()) {
    if (entry.creator == which && entry.stat.ephemeral_owner == session) return path;
  }
  return {};
}

bool machine_world::check_holds(const take_grant& asked) const {
  const auto found = server.nodes().find(asked.check_path);
  if (found == server.nodes().end()) return false;
  return asked.check_version == any_version || asked.check_version == found->second.stat.version;
}

// ---- steps ----------------------------------------------------------------------------------------------------------

bool machine_world::step() {
  if (!broken_.empty()) return false;
  publish_changes();
  std::vector<unique_function<void()>> due;
  for (std::size_t i = 0; i < clients_.size(); ++i) {
    const auto index = static_cast<int>(i);
    if (!clients_[i].in.empty()) due.emplace_back([this, index] { deliver(index); });
    if (!clients_[i].out.empty()) due.emplace_back([this, index] { serve(index); });
  }
  for (std::size_t i = 0; i < players_.size(); ++i) {
    const auto index = static_cast<int>(i);
    if (serve_grant(index, true)) due.emplace_back([this, index] { serve_grant(index, false); });
  }
  if (due.empty()) return false;
  due[shuffled ? random_() % due.size() : 0]();
  publish_changes();
  return true;
}

bool machine_world::idle_step() {
  for (auto& one : clients_) {
    if (one.lagging) {
      catch_up(one);
      return true;
    }
  }
  for (std::size_t i = 0; i < players_.size(); ++i) {
    auto& one = players_[i];
    if (one.finished || one.timers.empty()) continue;
    const auto which = one.timers.front();
    one.timers.erase(one.timers.begin());
    tell(static_cast<int>(i), timer_fired{which});
    return true;
  }
  return false;
}

void machine_world::serve(int index) {
  auto& of = clients_.at(static_cast<std::size_t>(index));
  auto asked = std::move(of.out.front());
  of.out.pop_front();
  if (is_transaction(asked.what)) catch_up(of);
  const auto before = server.snapshot();
  auto value = server.apply(of.session, asked.player, asked.what, of.lagging.get());
  check_effects(asked.player, *before);

  leave_watch(of, asked, value);
  const auto player = asked.player;
  auto answer = reply{asked.which, std::move(value)};
  of.in.push_back({player, std::move(answer), std::move(asked), of.lagging ? of.lagging : server.snapshot()});
}

void machine_world::leave_watch(connection& of, const outgoing& asked, const result<reply_value>& value) {
  watch left{.player = asked.player, .which = asked.which};
  if (const auto* read = std::get_if<read_node>(&asked.what); read != nullptr && read->watch && value) {
    left.path = read->path;
    left.mzxid = std::get<node>(*value).stat.mzxid;
  } else if (const auto* exists = std::get_if<check_exists>(&asked.what); exists != nullptr && exists->watch) {
    left.path = exists->path;
    left.of = watch::kind::exists;
    left.mzxid = value ? std::get<stat_t>(*value).mzxid : 0;
  } else if (const auto* list = std::get_if<list_children>(&asked.what); list != nullptr && list->watch && value) {
    left.path = list->path;
    left.of = watch::kind::children;
    left.names = std::get<child_list>(*value).names;
  } else {
    return;
  }
  of.watches.push_back(std::move(left));
}

void machine_world::deliver(int index) {
  auto& of = clients_.at(static_cast<std::size_t>(index));
  const auto message = std::move(of.in.front());
  of.in.pop_front();
  of.seen = message.seen;
  if (message.request) {
    for (auto& one : of.watches) {
      if (one.player == message.player && one.which == message.request->which) one.confirmed = true;
    }
  }
  tell(message.player, message.what);
}

/// Answers a take_grant, or ends a grant whose check fails, as a heartbeat would.
bool machine_world::serve_grant(int which, bool try_only) {
  auto& one = at(which);
  if (one.finished || !one.grant || !server.alive(session_of(one.client))) return false;
  const bool holds_now = !one.grant->checked || check_holds(one.grant->asked);
  if (one.grant->given && holds_now) return false;
  if (try_only) return true;
  if (!holds_now) {
    one.grant.reset();
    tell(which, grant_ended{error(errc::ownership_lost)});
    return true;
  }
  one.grant->given = true;
  one.was_given = true;
  if (!tampered) check_exclusivity(which);
  tell(which, grant_given{});
  return true;
}

bool machine_world::shares(const grant_state& one) const {
  // Who is about to share has given up what is exclusive already.
  return !sharing.empty() && (!one.checked || one.asked.path.find(sharing) != std::string::npos);
}

void machine_world::check_together(int which) {
  for (int other = 0; other < static_cast<int>(players_.size()); ++other) {
    if (other == which || !holds(other)) continue;
    if (!shares(*at(which).grant) || !shares(*at(other).grant)) fail("two holders");
  }
}

/// Of a grant that is just given.
void machine_world::check_exclusivity(int which) {
  if (permits > 0) return check_permits();
  check_together(which);
  const auto token = at(which).grant->asked.fencing_token;
  if (token <= last_token_) fail("a token that does not grow");
  if (!shares(*at(which).grant)) last_token_ = token;
}

/// What a watch that was left on an older state has to say.
std::optional<watch_event_type> machine_world::changed_since(const watch& left) const {
  const auto found = server.nodes().find(left.path);
  const auto mzxid = found == server.nodes().end() ? 0 : found->second.stat.mzxid;
  if (left.of == watch::kind::children) {
    if (mzxid == 0) return watch_event_type::removed;
    const bool same = left.names == model_server::names_of(server.nodes(), left.path);
    return same ? std::nullopt : std::optional(watch_event_type::children_changed);
  }
  if (mzxid == left.mzxid) return std::nullopt;
  return mzxid == 0        ? watch_event_type::removed
         : left.mzxid == 0 ? watch_event_type::created
                           : watch_event_type::data_changed;
}

void machine_world::check_permits() {
  int held = 0;
  for (int one = 0; one < static_cast<int>(players_.size()); ++one) {
    if (!holds(one)) continue;
    const auto weight = weights.find(one);
    held += weight == weights.end() ? 1 : weight->second;
  }
  if (held > permits) fail("too many permits");
}

/// The server has seen everything by now: watches that were left on old states fire.
void machine_world::catch_up(connection& one) {
  if (!one.lagging) return;
  one.lagging = nullptr;
  std::vector<watch> stay;
  for (auto& watched : one.watches) {
    if (const auto type = changed_since(watched)) {
      one.in.push_back({watched.player, watch_fired{watched.which, *type}, std::nullopt, server.snapshot()});
    } else {
      stay.push_back(watched);
    }
  }
  one.watches = std::move(stay);
}

/// What a change says to a watch, if anything.
std::optional<watch_event_type> machine_world::concerns(const watch& left, const model_server::change& change) {
  const bool own = left.path == change.path;
  switch (left.of) {
    case watch::kind::data:
      if (!own || change.type == watch_event_type::created) return std::nullopt;
      return change.type;
    case watch::kind::exists: return own ? std::optional(change.type) : std::nullopt;
    case watch::kind::children: break;
  }
  if (own && change.type == watch_event_type::removed) return change.type;
  const bool of_child = change.type != watch_event_type::data_changed && parent_path(change.path) == left.path;
  return of_child ? std::optional(watch_event_type::children_changed) : std::nullopt;
}

void machine_world::publish_changes() {
  for (const auto& change : server.take_changes()) {
    for (auto& of : clients_) {
      if (of.lagging) continue;
      for (auto it = of.watches.begin(); it != of.watches.end();) {
        const auto type = concerns(*it, change);
        if (!type) {
          ++it;
          continue;
        }
        of.in.push_back({it->player, watch_fired{it->which, *type}, std::nullopt, server.snapshot()});
        it = of.watches.erase(it);
      }
    }
  }
}

/// Of one write by `which`.
void machine_world::check_effects(int which, const model_server::tree& before) {
  for (const auto& [path, one] : before) {
    const bool removed = server.nodes().count(path) == 0;
    if (removed && one.creator != which && !shared_nodes) return fail("the removal of another's node");
  }
  const auto now = server.nodes().find(growing);
  const auto then = before.find(growing);
  if (tampered || now == server.nodes().end() || then == before.end()) return;
  const bool written = now->second.stat.mzxid != then->second.stat.mzxid;
  // raise_version() rewrites the same number, and creates nothing.
  if (now->second.data == then->second.data && server.nodes().size() == before.size()) return;
  if (written && std::stoll(now->second.data) <= std::stoll(then->second.data)) fail("a number that does not grow");
}

// ---- faults ---------------------------------------------------------------------------------------------------------

std::size_t machine_world::writes_under_way(int index) const {
  const auto& of = clients_.at(static_cast<std::size_t>(index));
  return static_cast<std::size_t>(
      std::count_if(of.out.begin(), of.out.end(), [](const outgoing& one) { return is_write(one.what); }));
}

/// Applies the first writes of those that are under way; nobody hears of it.
void machine_world::apply_lost(connection& one, std::size_t applied) {
  for (const auto& asked : one.out) {
    if (applied == 0) break;
    if (!is_write(asked.what)) continue;
    const auto before = server.snapshot();
    (void)server.apply(one.session, asked.player, asked.what);
    check_effects(asked.player, *before);
    --applied;
  }
}

void machine_world::reconnect(int index, std::size_t applied) {
  auto& of = clients_.at(static_cast<std::size_t>(index));
  publish_changes();
  note(fmt::format("c{} reconnects, {} of {} writes applied", index, applied, writes_under_way(index)));
  std::vector<int> mine;
  for (std::size_t i = 0; i < players_.size(); ++i) {
    if (players_[i].client == index) mine.push_back(static_cast<int>(i));
  }
  catch_up(of);
  apply_lost(of, applied);

  // What was under way: transactions are lost, reads go out again, events of confirmed watches come late.
  std::vector<outgoing> lost;
  std::deque<outgoing> repeated;
  std::deque<incoming> events;
  const auto sort_out = [&](outgoing asked) {
    if (is_transaction(asked.what)) {
      lost.push_back(std::move(asked));
    } else {
      repeated.push_back(std::move(asked));
    }
  };
  for (auto& message : of.in) {
    if (message.request) {
      sort_out(std::move(*message.request));
      continue;
    }
    const auto tag = std::get<watch_fired>(message.what).tag;
    const bool repeats = std::any_of(repeated.begin(), repeated.end(), [&](const outgoing& one) {
      return one.player == message.player && one.which == tag;
    });
    if (!repeats) events.push_back(std::move(message));
  }
  for (auto& asked : of.out) sort_out(std::move(asked));
  std::erase_if(of.watches, [](const watch& one) { return !one.confirmed; });
  of.out.clear();
  of.in = std::move(events);

  for (const auto player : mine) tell(player, suspended{});
  for (const auto& asked : lost) tell(asked.player, reply{asked.which, lost_reply(asked.what)});
  // Those that the machines asked for meanwhile come after what was asked before.
  for (auto it = repeated.rbegin(); it != repeated.rend(); ++it) of.out.push_front(std::move(*it));
  for (const auto player : mine) tell(player, reconnected{});
  publish_changes();
  if (lagging_servers && of.in.empty()) of.lagging = of.seen;
}

void machine_world::end_session(int index, std::size_t applied, after_session then, bool grant_first) {
  auto& of = clients_.at(static_cast<std::size_t>(index));
  note(fmt::format("c{} loses its session, {} of {} writes applied", index, applied, writes_under_way(index)));
  apply_lost(of, applied);
  std::vector<int> mine;
  for (std::size_t i = 0; i < players_.size(); ++i) {
    if (players_[i].client == index) mine.push_back(static_cast<int>(i));
  }
  // The lease ends before the session does, whoever is told first.
  std::vector<int> holders;
  for (const auto player : mine) {
    if (at(player).grant) holders.push_back(player);
    at(player).grant.reset();
  }
  server.close_session(of.session);
  of.out.clear();
  of.in.clear();
  of.watches.clear();
  of.lagging = nullptr;
  if (grant_first) {
    for (const auto player : holders) tell(player, grant_ended{error(errc::session_lost)});
  }
  of.out.clear();
  for (const auto player : mine) tell(player, session_over{});
  if (then == after_session::shut_down) {
    for (const auto player : mine) tell(player, shut_down{});
    return;
  }
  of.session = server.open_session();
  for (const auto player : mine) tell(player, session_begun{});
  publish_changes();
}

void machine_world::give_up_session(int index) {
  auto& of = clients_.at(static_cast<std::size_t>(index));
  given_up_.push_back({of.session, std::exchange(of.out, {})});
  of.session = server.open_session();  // which ends at once, in its place
  end_session(index, 0, after_session::next_session);
}

void machine_world::end_given_up_sessions() {
  for (const auto& one : std::exchange(given_up_, {})) {
    note(fmt::format("{} writes arrive late", one.out.size()));
    for (const auto& asked : one.out) (void)server.apply(one.session, asked.player, asked.what);
    server.close_session(one.session);
  }
  publish_changes();
}

void machine_world::end_grant_of(int player) {
  if (!at(player).grant) return;
  at(player).grant.reset();
  tell(player, grant_ended{error(errc::ownership_lost)});
}

// ---- books ----------------------------------------------------------------------------------------------------------

void machine_world::note(std::string line) { history_.push_back(std::move(line)); }

std::string machine_world::history() const {
  constexpr std::size_t shown = 120;
  std::string text;
  for (auto i = history_.size() - std::min(shown, history_.size()); i < history_.size(); ++i) {
    text += "  " + history_[i] + "\n";
  }
  return text;
}

void machine_world::fail(const std::string& rule) {
  if (broken_.empty()) broken_ = rule + ", after\n" + history();
}

}  // namespace zkr::recipes::testing
