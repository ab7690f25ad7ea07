#include "testing/exploration/rare_events.hpp"

#include <algorithm>
#include <limits>

#include "zkrecipes/tree.hpp"

namespace zkr::testing {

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
  // A write whose marker znode has vanished fails with connection_loss, and its message says why.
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

// A recipe that recreates its znodes can outrun remove_tree(), but not a transaction.
void rare_events::delete_at_once(std::size_t tree) {
  const auto below = world_.nodes(trees_[tree] + "/");
  transaction removal;
  std::for_each(below.rbegin(), below.rend(), [&](const std::string& path) { removal.remove(path); });
  removal.remove(trees_[tree]);
  operator_.async_commit(std::move(removal), [this, tree](const result<std::vector<transaction_result>>& removed) {
    if (removed) return delete_from(tree + 1);
    if (removed.error().code() == errc::closed) return;
    // On a slow network, each remove_tree() can make the recipe recreate a znode just in time to fail the next transaction.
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

// A znode that has been rewritten once can be rewritten 2^32 times. The others may be written only once by design.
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

// A new ZooKeeper leader restarts the timeouts of all sessions, and so does a restore.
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
