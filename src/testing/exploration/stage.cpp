#include "testing/exploration/stage.hpp"

#include <algorithm>
#include <utility>

namespace zkr::testing {

bool server_faults::active(step_kind which, std::size_t server) const {
  return std::any_of(active_.begin(), active_.end(),
                     [&](const auto& one) { return one.second.kind == which && one.second.whom == server; });
}

void server_faults::cut(const step& one) {
  if (one.kind == step_kind::isolate_server) return world_.isolate_server(one.whom);
  if (one.kind == step_kind::cut_servers) world_.cut_servers(one.whom, (one.whom + one.count) % world_.server_count());
}

bool server_faults::start(std::size_t place, const step& one) {
  if (world_.server_count() == 1 || one.whom >= world_.server_count()) return false;
  const bool down = active(step_kind::kill_server, one.whom) || active(step_kind::stall_server, one.whom);
  switch (one.kind) {
    case step_kind::kill_server:
      if (down) return false;
      world_.kill_server(one.whom);
      break;
    case step_kind::stall_server:
      if (down) return false;
      world_.pause_server(one.whom);
      break;
    case step_kind::lag_server: world_.lag_server(one.whom, std::chrono::milliseconds(one.count)); break;
    default: cut(one); break;
  }
  active_.emplace(place, one);
  return true;
}

void server_faults::finish(std::size_t place) {
  const auto one = active_.extract(place).mapped();
  switch (one.kind) {
    case step_kind::kill_server: world_.start_server(one.whom); break;
    case step_kind::stall_server: world_.resume_server(one.whom); break;
    case step_kind::lag_server:
      if (!active(one.kind, one.whom)) world_.lag_server(one.whom, duration::zero());
      break;
    default:
      world_.heal_servers();
      for (const auto& [at, other] : active_) cut(other);
      break;
  }
}

using kind = history_entry::kind;

namespace {

double slowest_clock_rate(const exploration_schedule& schedule) {
  double slowest = 1;
  for (const auto rate : schedule.clock_rates) slowest = std::min(slowest, rate);
  return slowest;
}

}  // namespace

stage::stage(const exploration_subject& recipe, const exploration_schedule& schedule, const exploration_bounds& bounds)
    : schedule_(schedule),
      bounds_(bounds),
      judge_(schedule.where, recipe.permits),
      world_(schedule.world),
      events_(recipe.trees, schedule, {recovery(), timeouts(bounds.abandoned_timeouts)}, world_, record_) {
  run_.schedule = schedule;
  record_.history.reserve(256);
  for (std::size_t i = 0; i < std::min(schedule.longest_sessions.size(), world_.server_count()); ++i) {
    world_.limit_sessions(i, schedule.longest_sessions[i]);
  }
}

exploration_run stage::finish_run() {
  run_.violated = judge_.violated();
  if (run_.violated) record_.note(kind::violated, history_entry::nobody);
  run_.history = std::move(record_.history);
  run_.transitions = std::move(record_.transitions);
  run_.grants = record_.grants;
  return std::move(run_);
}

duration stage::timeouts(double how_many) const {
  return std::chrono::duration_cast<duration>(schedule_.session_timeout * how_many / slowest_clock_rate(schedule_));
}

duration stage::recovery() const {
  if (schedule_.world.servers == 1) return timeouts(bounds_.recovery_timeouts);
  const auto sync_timeout = static_cast<int>(schedule_.world.sync_limit + 1) * schedule_.world.tick_time;
  return timeouts(bounds_.recovery_timeouts) + sync_timeout + bounds_.election;
}

void stage::add(std::size_t number) {
  if (all_.size() <= number) all_.resize(number + 1);
  auto& place = all_[number];
  if (place) dead_participants_.push_back(std::move(place));
  place = enter(number);
  world_.step_clock(place->process(), clock_offsets_[number]);
}

/// The offset belongs to the host, so it also applies to the processes that replace this participant.
void stage::step_clock(std::size_t number, duration by) {
  clock_offsets_[number] += by;
  world_.step_clock(all_[number]->process(), by);
}

void stage::play_steps() {
  // The times at which the steps with a duration end.
  std::multimap<duration, lasting> ends;
  for (std::size_t i = 0; i < schedule_.steps.size() || !ends.empty();) {
    if (failed()) return;
    const bool end = !ends.empty() && (i == schedule_.steps.size() || ends.begin()->first <= schedule_.steps[i].at);
    const auto at = end ? ends.begin()->first : schedule_.steps[i].at;
    (void)until([] { return false; }, at - record_.elapsed());
    if (failed()) return;
    if (end) {
      finish(ends.begin()->second);
      ends.erase(ends.begin());
    } else {
      const auto& one = schedule_.steps[i];
      const auto whom = target(one, i);
      if (start(one, i, whom)) {
        record_.faults.add(one, whom);
        if (lasts(one.kind)) ends.emplace(at + one.span, lasting{i, whom});
      }
      ++i;
    }
    look();
  }
}

/// Returns the participant that a step affects, or `nobody` if it affects a server or the servers' data.
std::size_t stage::target(const step& one, std::size_t place) const {
  const bool of_data =
      one.kind == step_kind::delete_tree || one.kind == step_kind::restore || one.kind == step_kind::age_versions;
  const bool of_settings = one.kind == step_kind::server_clock || one.kind == step_kind::quota;
  if (of_data || of_settings || is_of_server(one.kind)) return history_entry::nobody;
  if (one.whom != step::holder) return one.whom % all_.size();
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (all_[i]->now() == participant::state::holding) return i;
  }
  return place % all_.size();
}

/// Resolves a symbolic server, such as the leader, to its current number.
step stage::with_server(step one) const {
  const auto leader = world_.leader().value_or(0);
  if (one.whom == step::leader) one.whom = leader;
  if (one.whom == step::home) one.whom = home();
  if (one.kind == step_kind::cut_servers && one.count == 0) {
    const auto servers = world_.server_count();
    one.count = one.whom == leader ? 1 : (leader + servers - one.whom) % servers;
  }
  return one;
}

/// Returns the holder's server, or else the server of any participant.
std::size_t stage::home() const {
  std::optional<std::size_t> found;
  for (const auto& one : all_) {
    const auto server = one->now() == participant::state::dead ? std::nullopt : one->process().server();
    if (!server) continue;
    if (one->now() == participant::state::holding) return *server;
    found = server;
  }
  return found.value_or(0);
}

bool stage::start(const step& one, std::size_t place, std::size_t number) {
  if (number == history_entry::nobody) {
    record_.note(kind::step, number, static_cast<std::int64_t>(place));
    if (start_on_servers(one, place)) {
      ++run_.done[static_cast<std::size_t>(one.kind)];
      return true;
    }
    record_.history.pop_back();
    return false;
  }
  auto& whom = *all_[number];
  const auto state = static_cast<std::size_t>(whom.now());
  const auto session = static_cast<std::size_t>(whom.session());
  const auto which = static_cast<std::size_t>(one.kind);
  // Record the step first, so that its immediate effects follow it in the history. Remove it again if it has no effect.
  record_.note(kind::step, number, static_cast<std::int64_t>(place));
  if (!perform(one, place, whom)) {
    record_.history.pop_back();
    return false;
  }
  if (one.kind == step_kind::close || one.kind == step_kind::crash) gone(number);
  ++run_.done[which];
  run_.covered.set((state * 5 + session) * step_kinds + which);
  return true;
}

bool stage::start_on_servers(const step& one, std::size_t place) {
  if (!is_rare(one.kind)) return servers_.start(place, with_server(one));
  // The step `age_versions` simulates almost 2^32 writes at once, so all clients must be closed. An open client may remember
  // a znode's version. It would see that version again after only a few writes, which cannot happen in reality.
  const auto is_closed = [](const auto& who) { return who->now() == participant::state::closed; };
  if (one.kind == step_kind::age_versions && !std::all_of(all_.begin(), all_.end(), is_closed)) return false;
  return events_.start(place);
}

bool stage::perform(const step& one, std::size_t place, participant& whom) {
  switch (one.kind) {
    case step_kind::close: return whom.close();
    case step_kind::crash:
      if (!whom.crash()) return false;
      if (one.offset != duration::zero()) start_predecessor(place, one.offset);
      return true;
    case step_kind::pause: return whom.pause();
    case step_kind::host_clock: step_clock(whom.number(), one.offset); return true;
    case step_kind::wipe:
      if (schedule_.world.servers > 1 || !wipe()) return false;
      world_.restart_server_empty();
      return true;
    default: break;
  }
  if (!is_fault(one.kind) || one.kind == step_kind::rewrite) return act(one, whom);
  if (whom.now() == participant::state::dead) return false;
  return is_rare(one.kind) ? events_.start(place, whom) : disturb(one, whom);
}

/// Injects a network fault into a live process.
bool stage::disturb(const step& one, participant& whom) {
  switch (one.kind) {
    case step_kind::cut:
      if (cuts_[&whom]++ == 0) whom.process().cut();
      break;
    case step_kind::strand: {
      const auto leader = world_.leader();
      if (!leader || world_.server_count() == 1) return false;
      for (std::size_t i = 0; i < world_.server_count(); ++i) whom.process().refuse(i, i != *leader);
      if (whom.process().server() != leader) world_.drop_connections(whom.process());
      break;
    }
    case step_kind::drop: world_.drop_connections(whom.process()); break;
    case step_kind::lose_request: world_.lose_next_request(whom.process(), one.count); break;
    case step_kind::lose_reply: world_.lose_next_reply(whom.process(), one.count); break;
    case step_kind::expire: world_.expire_sessions(whom.process()); break;
    default: break;
  }
  return true;
}

void stage::finish(const lasting& fault) {
  const auto& one = schedule_.steps[fault.place];
  const auto number = fault.whom;
  record_.note(kind::over, number, static_cast<std::int64_t>(fault.place));
  if (one.kind == step_kind::host_clock) return step_clock(number, -one.offset);
  if (is_rare(one.kind)) return events_.finish(fault.place);
  if (number == history_entry::nobody) return servers_.finish(fault.place);
  auto& whom = *all_[number];
  if (one.kind == step_kind::cut && cuts_[&whom] > 0 && --cuts_[&whom] == 0) whom.process().heal();
  if (one.kind == step_kind::strand) {
    for (std::size_t i = 0; i < world_.server_count(); ++i) whom.process().refuse(i, false);
  }
  if (one.kind == step_kind::pause) (void)whom.resume();
  if (one.kind == step_kind::close && whom.open()) begin_again(number);
  if (one.kind == step_kind::crash && whom.now() == participant::state::dead) {
    pass_session_on(fault);
    add(number);
    begin_again(number);
  }
}

void stage::start_predecessor(std::size_t place, duration session_timeout) {
  auto& process = world_.add_process();
  predecessors_.emplace(place, predecessor{&process, process.connect({.session_timeout = session_timeout}).value()});
}

void stage::pass_session_on(const lasting& crash) {
  const auto found = predecessors_.find(crash.place);
  if (found == predecessors_.end()) return;
  if (const auto ticket = found->second.connection.ticket()) record_.tickets.emplace(crash.whom, *ticket);
  found->second.process->crash();
}

void stage::end_faults() {
  constexpr auto never = std::size_t{1} << 40;
  for (const auto& one : all_) {
    world_.lose_next_request(one->process(), never);
    world_.lose_next_reply(one->process(), never);
    world_.throttle_requests(one->process(), 0);
  }
  for (const auto& one : schedule_.steps) {
    if (one.kind != step_kind::lag_server) continue;
    caught_up_ = std::max(caught_up_, world_.now() + std::chrono::milliseconds(one.count));
  }
  if (events_.is_busy() && !until([this] { return !events_.is_busy(); }, std::chrono::minutes(1))) {
    return judge_.broken("one answer", "the operator could not delete the recipe's znodes");
  }
  // Wait for the writes that a stalled follower has held back, because they are still in flight.
  if (follower_stalls::occur_in(schedule_)) (void)until([] { return false; }, 10 * schedule_.world.most_latency);
  record_.note(kind::calm, history_entry::nobody);
  // The holders keep their grants during this wait. That exposes a holder that never notices the loss of its znode.
  const auto& after = judge_.aftermath();
  if (after.leases_pending) (void)until([&] { return !after.leases_pending; }, 2 * recovery());
}

/// Reports calls that fail and are retried forever while no simulated time passes. No time limit would end such a run.
void stage::look_for_livelock() {
  constexpr std::size_t most_in_one_instant = 20'000;
  if (std::exchange(instant_, world_.now()) != instant_) events_in_instant_ = 0;
  if (++events_in_instant_ > most_in_one_instant) judge_.broken("recovery", "events follow each other without end");
}

void stage::no_recovery(const std::string& what) {
  const auto agree = [this] {
    for (std::size_t i = 1; i < world_.server_count(); ++i) {
      if (world_.nodes_of(i) != world_.nodes_of(0)) return false;
    }
    return true;
  };
  // A write may still be in flight. Pause all processes, so that they send no further writes.
  if (!agree()) {
    for (const auto& one : all_) one->process().pause();
    if (!world_.run_until(agree, bounds_.convergence)) {
      judge_.broken("servers agree", "internal error in the simulation: its servers have different znodes");
    }
    for (const auto& one : all_) one->process().resume();
  }
  judge_.broken("recovery", what + " after the faults ended");
}

void stage::clean_up(const std::vector<std::string>& own_nodes) {
  const auto left = [&] {
    std::vector<std::string> found;
    for (const auto& prefix : own_nodes) {
      auto some = world_.nodes(prefix);
      found.insert(found.end(), some.begin(), some.end());
    }
    return found;
  };
  std::size_t looks = 0;
  if (!until([&] { return looks++ % 16 == 0 && left().empty(); },
             timeouts(bounds_.clean_timeouts) + 2 * schedule_.world.tick_time) &&
      !failed()) {
    const auto found = left();
    if (!found.empty()) judge_.broken("nothing is left", found.front() + " still exists after all clients were closed");
  }
  // `storing` is how long a client that closes while disconnected tries to reconnect, in order to finish its accepted work.
  const auto storing = client_options().close_timeout / 2 / slowest_clock_rate(schedule_);
  (void)until([&] { return judge_.all_answered(); }, std::chrono::duration_cast<duration>(storing));
  if (!until([] { return false; }, bounds_.answer) && failed()) return;
  judge_.finished();
}

}  // namespace zkr::testing
