#include "testing/exploration/rare_events.hpp"

#include <algorithm>
#include <limits>
#include <numeric>
#include <utility>

#include "testing/exploration/random_source.hpp"
#include "testing/exploration/words.hpp"
#include "testing/sim_process.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::testing {
namespace {

sim_host& machine_of(participant& one) { return static_cast<sim_process&>(one.process()).host(); }

/// Whether a client starts during a DNS outage. Such a client may know only one address, and so cannot detect that another
/// ensemble has taken over that address.
bool starts_client_in_dns_outage(const exploration_schedule& schedule) {
  return std::ranges::any_of(schedule.steps, [&](const step& outage) {
    return outage.kind == step_kind::dns_outage && std::ranges::any_of(schedule.steps, [&](const step& one) {
             const auto starts = one.at + one.span;
             return one.kind == step_kind::close && starts >= outage.at && starts <= outage.at + outage.span;
           });
  });
}

constexpr std::size_t largest_bulk_znode = 900'000;
/// The protocol's overhead per znode, including its entry in the list of children.
constexpr std::size_t bulk_overhead_bytes = 200;

std::string bulk_path(std::size_t number) { return "/bulk/" + std::to_string(number); }

std::size_t bytes_within(const simulation_options& world, duration span) {
  return static_cast<std::size_t>(std::chrono::duration<double>(span).count() *
                                  static_cast<double>(world.bytes_per_second));
}

}  // namespace

connection_faults::connection_faults(const exploration_schedule& schedule, simulation& world, recorder& into)
    : schedule_(schedule), world_(world), into_(into) {
  for (const auto& one : schedule.steps) {
    if (handles(one.kind) && names_ == nullptr)
      names_ = &static_cast<sim_process&>(world.add_process()).network().use_names();
    if (one.kind == step_kind::slow_handshakes) slowest_handshake_ = std::max(slowest_handshake_, one.offset);
  }
}

bool connection_faults::start(std::size_t place, participant& whom) {
  const auto& one = schedule_.steps[place];
  const auto servers = world_.server_count();
  if (one.kind == step_kind::slow_handshakes) {
    machine_of(whom).handshake_delay = one.offset;
  } else if (one.kind == step_kind::dns_outage) {
    names_->first_failing = one.count;
    names_->delay = one.offset;
    if (one.count == 1 && servers > 1) whom.process().refuse(0, true);
  } else {
    if (servers < 3 || starts_client_in_dns_outage(schedule_)) return false;
    names_->move(one.count % servers);
  }
  check(victims_.emplace(place, victim{&whom}).first->second);
  world_.drop_connections(whom.process());
  return true;
}

void connection_faults::finish(std::size_t place) {
  const auto kind = schedule_.steps[place].kind;
  auto& whom = *victims_.at(place).whom;
  if (kind == step_kind::slow_handshakes) {
    machine_of(whom).handshake_delay = {};
  } else if (kind == step_kind::dns_outage) {
    names_->first_failing.reset();
    names_->delay = {};
    whom.process().refuse(0, false);
  } else {
    names_->publish();
  }
}

void connection_faults::look() {
  for (auto& entry : victims_) check(entry.second);
}

void connection_faults::check(victim& one) {
  auto& whom = *one.whom;
  auto& host = machine_of(whom);
  const auto session = whom.client().session();
  const auto broken = [&](const char* rule, const std::string& how) {
    into_.judge().broken(rule, name_of(whom.number()) + how);
  };
  if (session.state == session_state::closed || session.generation <= 1) host.knows_ensemble = false;
  if (session.state != session_state::closed && session.id != 0) host.knows_ensemble = true;
  if (names_->is_foreign(session.id)) broken("one ensemble", " uses a session of another ensemble");

  const bool is_judged = session.state == session_state::suspended && whom.able() &&
                         !into_.faults.explain_loss(whom.number(), into_.elapsed());
  if (!std::exchange(one.is_judged, is_judged) || !is_judged) {
    one.since = into_.elapsed();
    one.connections = host.connections;
  }
  // A reconnect may take two slow handshakes, plus a third of the session timeout for a short partition and one backoff. A
  // client with only one address may make more attempts, because that address may be a load balancer.
  const auto longest = 2 * slowest_handshake_ + schedule_.session_timeout / 3;
  const std::size_t further = world_.server_count() == 1 ? 10 : world_.server_count() + 2;
  if (into_.elapsed() > one.since + longest)
    broken("reconnects are bounded", " needed more than " + in_seconds(longest) + " s");
  if (host.connections > one.connections + further) {
    broken("reconnects are bounded", " made more than " + std::to_string(further) + " further attempts");
  }
}

bulk_loads::bulk_loads(const exploration_schedule& schedule, simulation& world, recorder& into)
    : schedule_(schedule), world_(world), into_(into) {
  const auto is_load = [](const step& one) { return one.kind == step_kind::load; };
  if (schedule.world.bytes_per_second == 0 || std::none_of(schedule.steps.begin(), schedule.steps.end(), is_load))
    return;
  draw_sizes();
  create_znodes();
}

// The sizes go up to the limits of docs/design/core.md.
void bulk_loads::draw_sizes() {
  random_source random(schedule_.world.seed ^ 0xb01dU);
  const auto within = [&](duration span) { return std::min(largest_bulk_znode, bytes_within(schedule_.world, span)); };
  const auto timeout = schedule_.session_timeout;
  if (random.one_in(2)) {
    const auto count = 40 + random.below(1 + random.below(400));
    return sizes_.assign(count, within(timeout) / count);
  }
  sizes_.assign(200 + random.below(200), random.below(200));
  const auto large = 1 + random.below(4);
  const auto among = random.one_in(2) ? large : sizes_.size();
  for (std::size_t i = 0; i < large; ++i) sizes_[random.below(among)] = within(timeout / 10) / large;
}

void bulk_loads::create_znodes() {
  auto& process = world_.add_process();
  static_cast<sim_process&>(process).host().bytes_per_second = 0;
  writer_ = process.connect().value();
  transaction all;
  all.create("/bulk", "");
  for (std::size_t i = 0; i < sizes_.size(); ++i) all.create(bulk_path(i), std::string(sizes_[i], 'x'));
  all.create("/bulk-sink", "");
  writer_.async_commit(std::move(all), {});
}

duration bulk_loads::time_for(std::size_t bytes, std::size_t round_trips) const {
  const std::chrono::duration<double> transfer(static_cast<double>(bytes) /
                                               static_cast<double>(schedule_.world.bytes_per_second));
  return std::chrono::ceil<duration>(2 * transfer) + static_cast<int>(2 * round_trips) * schedule_.world.most_latency;
}

bool bulk_loads::start(const step& one, participant& whom) {
  const bool has_load = std::any_of(running_.begin(), running_.end(), [&](const load& of) { return of.whom == &whom; });
  if (sizes_.empty() || has_load || !whom.able() || !world_.find("/bulk")) return false;
  const auto bytes = std::accumulate(sizes_.begin(), sizes_.end(), sizes_.size() * bulk_overhead_bytes);
  const auto open_calls = std::make_shared<std::size_t>(one.count == 0 ? 1 : sizes_.size());
  const auto done = [open_calls](const auto&) { --*open_calls; };
  auto& started = running_.emplace_back(load{&whom, into_.elapsed(), time_for(bytes, 30), open_calls});
  const call_options wait{.timeout = std::chrono::seconds(30)};
  if (one.count == 0) {
    const auto& world = schedule_.world;
    const bool has_one_watch = world.compatibility != server_compatibility::apache_3_5 &&
                               world.compatibility <= server_compatibility::apache_3_9;
    // Without a recursive watch, each znode takes two requests, and the cache keeps 32 to 64 requests in flight.
    if (!has_one_watch) started.allowed += time_for(0, sizes_.size() / 16);
    started.cache.emplace(whom.client(), tree_cache_options{.path = "/bulk"}).async_start(done, wait);
  } else if (one.count == 1) {
    for (std::size_t i = 0; i < sizes_.size(); ++i) whom.client().async_get(bulk_path(i), done, {}, wait);
  } else {
    if (schedule_.world.servers > 1) started.allowed += time_for(0, 60);  // A write also travels between the servers.
    const auto largest = bytes_within(schedule_.world, schedule_.session_timeout / 20);
    for (const auto size : sizes_) {
      whom.client().async_set("/bulk-sink", std::string(std::min(size, largest), 'x'), any_version, done, wait);
    }
  }
  return true;
}

void bulk_loads::look() {
  std::erase_if(running_,
                [](const load& one) { return *one.open_calls == 0 || one.whom->now() == participant::state::dead; });
  for (auto& one : running_) {
    if (one.whom->session() != session_state::connected) {
      one.began = into_.elapsed();
      one.passes = one.cache ? 2 : 1;
    }
    if (into_.elapsed() <= one.began + one.passes * one.allowed ||
        into_.faults.explain_delay(one.whom->number(), one.began))
      continue;
    into_.judge().broken("loads end in time", "a load of " + std::to_string(sizes_.size()) +
                                                  " znodes took longer than " + in_seconds(one.allowed) + " s");
  }
}

bool rare_events::start(std::size_t place) {
  const auto& one = schedule_.steps[place];
  if (one.kind == step_kind::delete_tree) return delete_trees(place);
  if (one.kind == step_kind::age_versions) return age_versions(one.count);
  if (one.kind == step_kind::quota) return set_quota(one.count);
  if (one.kind == step_kind::server_clock) {
    world_.step_server_clock(one.whom % world_.server_count(), one.offset);
    return true;
  }
  snapshots_[place] = world_.take_snapshot();
  return true;
}

bool rare_events::start(std::size_t place, participant& whom) {
  const auto& one = schedule_.steps[place];
  if (one.kind == step_kind::load) return loads_.start(one, whom);
  if (connection_faults::handles(one.kind)) return connections_.start(place, whom);
  if (follower_stalls::handles(one.kind)) return stalls_.start(place, whom);
  auto& process = whom.process();
  auto& errors = into_.judge().aftermath().errors;
  if (one.kind == step_kind::throttle) {
    errors.insert(errc::throttled);
    world_.throttle_requests(process, 1, one.count);
    return true;
  }
  if (std::any_of(outages_.begin(), outages_.end(), [&](const auto& on) { return on.second.process == &process; })) {
    return false;
  }
  if (one.kind == step_kind::drop_replies) {
    world_.drop_replies(process, true);
  } else {
    if (schedule_.world.users.empty()) return false;
    if (one.count != 0) errors.insert(errc::auth_failed);
    world_.fail_logins(process, one.count == 0 ? login_failure::interrupted : login_failure::rejected);
    world_.drop_connections(process);
  }
  outages_.emplace(place, outage{&process, whom.client().session().id});
  return true;
}

void rare_events::finish(std::size_t place) {
  const auto& one = schedule_.steps[place];
  if (one.kind == step_kind::server_clock)
    return world_.step_server_clock(one.whom % world_.server_count(), -one.offset);
  if (one.kind == step_kind::quota) return quota_->lift();
  if (connection_faults::handles(one.kind)) return connections_.finish(place);
  if (follower_stalls::handles(one.kind)) return stalls_.finish(place);
  if (const auto ended = outages_.extract(place)) return end_outage(one, ended.mapped());
  begin_loss();
  into_.judge().restored();
  if (!deleting_) end_loss();
  world_.restore_snapshot(snapshots_.at(place));
}

// ---- lost data ------------------------------------------------------------------------------------------------------

void rare_events::begin_loss() {
  auto& after = into_.judge().aftermath();
  after.lost_up_to = std::numeric_limits<std::int64_t>::max();
  after.leases_pending = true;
  // A client finds out whether a write with a lost reply was applied by looking for the write's marker znode. The loss of
  // data can remove that znode, and the write then fails with connection_loss.
  after.errors.insert({errc::connection_loss, errc::no_node, errc::data_inconsistency, errc::ownership_lost});
  leases_pass_at_ = no_deadline;
}

void rare_events::end_loss() {
  into_.judge().aftermath().lost_up_to = std::max<std::int64_t>(1, world_.last_zxid());  // 0 would mean no loss
  leases_pass_at_ = world_.now() + limits_.recovery;
}

void rare_events::end_excuse() {
  into_.judge().aftermath().leases_pending = false;
  leases_pass_at_ = no_deadline;
}

bool rare_events::delete_trees(std::size_t place) {
  if (trees_.empty() || deleting_) return false;
  deleting_ = place;
  insist_after_ = world_.now() + std::chrono::seconds(30);
  begin_loss();
  operator_ = world_.add_process().connect().value();
  delete_from(0);
  return true;
}

void rare_events::delete_from(std::size_t tree) {
  if (tree == trees_.size()) return schedule_.steps[*deleting_].count == 0 ? end_deletion() : recreate();
  const auto next = [this, tree](const result<void>& removed) {
    if (removed || removed.error().code() == errc::no_node) return delete_from(tree + 1);
    if (removed.error().code() != errc::closed) delete_at_once(tree);
  };
  async_remove_tree(operator_, trees_[tree], {.including_ephemerals = true}, next,
                    {.timeout = std::chrono::milliseconds(500)});
}

// Deletes the tree in one transaction. A recipe can recreate its znodes faster than remove_tree() deletes them.
void rare_events::delete_at_once(std::size_t tree) {
  const auto below = world_.nodes(trees_[tree] + "/");
  transaction removal;
  std::for_each(below.rbegin(), below.rend(), [&](const std::string& path) { removal.remove(path); });
  removal.remove(trees_[tree]);
  operator_.async_commit(std::move(removal), [this, tree](const result<std::vector<transaction_result>>& removed) {
    if (removed) return delete_from(tree + 1);
    if (removed.error().code() == errc::closed) return;
    // After `insist_after_`, retry the transaction without falling back to remove_tree(). On a slow network, alternating
    // might never end: each remove_tree() can make the recipe recreate a znode, which fails the next transaction.
    world_.now() > insist_after_&& world_.find(trees_[tree]) ? delete_at_once(tree) : delete_from(tree);
  });
}

void rare_events::recreate() {
  operator_.async_create(trees_.front(), {}, {}, [this](const result<created>& made) {
    if (made || made.error().code() == errc::node_exists) return end_deletion();
    if (made.error().code() != errc::closed) recreate();
  });
}

void rare_events::end_deletion() {
  into_.note(history_entry::kind::over, history_entry::nobody, static_cast<std::int64_t>(*deleting_));
  deleting_.reset();
  end_loss();
  operator_.close();
}

// ---- quotas ---------------------------------------------------------------------------------------------------------

bool rare_events::set_quota(std::size_t room) {
  if (trees_.empty()) return false;
  into_.judge().aftermath().errors.insert(errc::quota_exceeded);
  if (!quota_) quota_.emplace(world_, trees_.front());
  quota_->limit(world_.nodes(trees_.front() + "/").size() + 1 + room);
  return true;
}

// ---- versions -------------------------------------------------------------------------------------------------------

// Moves the versions of persistent znodes close to their wraparound. Znodes with version 0 are skipped, because a recipe may
// never rewrite them.
bool rare_events::age_versions(std::size_t writes_left) {
  const auto version = static_cast<std::int32_t>(std::numeric_limits<std::uint32_t>::max() - writes_left);
  bool aged = false;
  for (const auto& tree : trees_) {
    for (const auto& path : world_.nodes(tree)) {
      const auto stat = world_.find(path)->stat;
      if (stat.ephemeral_owner == 0 && stat.version > 0) aged = world_.set_version(path, version) || aged;
    }
  }
  return aged;
}

// ---- outages --------------------------------------------------------------------------------------------------------

void rare_events::end_outage(const step& one, const outage& of) {
  world_.drop_replies(*of.process, false);
  world_.fail_logins(*of.process, login_failure::none);
  if (of.session == 0 || !is_overdue(one)) return;
  for (const auto& path : world_.nodes()) {
    if (world_.find(path)->stat.ephemeral_owner != of.session) continue;
    return into_.judge().broken("abandoned sessions end",
                                path + " still exists, although its client has long been unable to use its session");
  }
}

// Whether the session of the client that `outage_step` has hit must have expired by the end of that step. The expiry is not
// certain after a recent server fault or restore, because a new ZooKeeper leader or a restore restarts all session timeouts.
bool rare_events::is_overdue(const step& outage_step) const {
  const auto now = outage_step.at + outage_step.span;
  const auto is_recent = [&](const step& one) {
    const bool of_servers =
        is_of_server(one.kind) || follower_stalls::handles(one.kind) || one.kind == step_kind::restore;
    return of_servers && one.at < now && one.at + one.span + limits_.recovery > now;
  };
  return outage_step.span > limits_.abandoned &&
         std::none_of(schedule_.steps.begin(), schedule_.steps.end(), is_recent);
}

}  // namespace zkr::testing
