#include "testing/sim_ensemble.hpp"

#include <algorithm>
#include <utility>

#include "testing/sim_leader.hpp"

namespace zkr::testing {

using role = sim_member::role;

namespace {

// Measured with Apache ZooKeeper 3.8: 0.3 to 0.5 s from a leader's failure to the next leader's first write.
constexpr duration quiet_time = std::chrono::milliseconds(200);
constexpr duration most_hesitation = std::chrono::milliseconds(100);
constexpr duration between_attempts = std::chrono::milliseconds(50);

}  // namespace

sim_ensemble::sim_ensemble(sim_world& world, settings rules, std::function<void(std::size_t)> has_output)
    : sim_quorum(world, rules, std::move(has_output)),
      wires_(
          world, rules.members, [this](std::size_t to) { return members_[to]->takes_messages(); },
          [this](std::size_t to, std::size_t from, sim_message& what) { members_[to]->on_message(from, what); }) {
  for (std::size_t i = 0; i < rules.members; ++i) members_.push_back(std::make_unique<sim_member>(*this, world, i));
  for (const auto& one : members_) look(one->id());
}

std::optional<std::size_t> sim_ensemble::leader() const {
  sim_member* found = nullptr;
  for (const auto& one : members_) {
    if (one->current_role() != role::leading || !one->serves()) continue;
    if (found == nullptr || one->epoch() > found->epoch()) found = one.get();
  }
  return found == nullptr ? std::nullopt : std::optional(found->id());
}

const sim_member& sim_ensemble::most_up_to_date() const {
  return **std::max_element(members_.begin(), members_.end(), [](const auto& a, const auto& b) {
    return a->serving().state().last_zxid() < b->serving().state().last_zxid();
  });
}

void sim_ensemble::occupy_leader(duration span) {
  if (const auto leading = leader()) member(*leading).leadership()->occupy(span);
}

std::size_t sim_ensemble::take_snapshot() {
  snapshots_.push_back(most_up_to_date().applied_log());
  return snapshots_.size() - 1;
}

void sim_ensemble::restore_snapshot(std::size_t which) {
  std::int64_t epoch = 0;
  for (const auto& one : members_) epoch = std::max(epoch, one->epoch());
  for (const auto& one : members_) one->restore(snapshots_.at(which), epoch);
}

bool sim_ensemble::is_there(const sim_member& other, const sim_member& for_whom) const {
  return &other != &for_whom && other.running() && !other.paused() && wires_.joined(other.id(), for_whom.id());
}

void sim_ensemble::expire(backend::session_id which) {
  if (const auto leading = leader()) member(*leading).leadership()->expire(which);
}

void sim_ensemble::look(std::size_t which) {
  sim_member& who = member(which);
  const auto wait = quiet_time + world_.between(duration(0), most_hesitation);
  who.later(world_.clock.now() + wait, [this, &who] { try_once(who); });
}

void sim_ensemble::find_master(sim_member& observer) {
  for (const auto& other : members_) {
    const bool is_follower = votes(other->id()) && other->current_role() == role::following && other->serves();
    if (is_follower && is_there(*other, observer) && other->epoch() >= observer.epoch())
      return observer.follow(other->id());
  }
  observer.later(world_.clock.now() + between_attempts, [this, &observer] { find_master(observer); });
}

// Makes one election attempt for the server `who`. That server follows a reachable leader whose history is not older than
// its own. Otherwise it becomes the leader if it has the best history in a quorum of LOOKING servers. A new leader can still
// be replaced until a follower acknowledges it, because its voters may meanwhile receive commits from another leader.
void sim_ensemble::try_once(sim_member& who) {
  if (has_master(who.id())) return find_master(who);
  const auto history = [](const sim_member& of) { return std::pair(of.epoch(), of.last_zxid()); };
  const auto rank = [&](const sim_member& of) { return std::pair(history(of), of.id()); };
  std::size_t with = 1;
  bool is_best = true;
  auto epoch = who.epoch();
  for (const auto& other : members_) {
    if (!is_there(*other, who)) continue;
    auto* leading = other->leadership();
    if (leading != nullptr && leading->takes_followers() &&
        (history(*other) >= history(who) || (!votes(who.id()) && other->serves() && other->epoch() >= who.epoch()))) {
      return who.follow(other->id());
    }
    if (other->current_role() != role::looking || !votes(other->id())) continue;
    ++with;
    is_best = is_best && rank(*other) < rank(who);
    epoch = std::max(epoch, other->epoch());
  }
  if (with >= majority() && is_best && votes(who.id())) return who.lead(epoch + 1);
  who.later(world_.clock.now() + between_attempts, [this, &who] { try_once(who); });
}

}  // namespace zkr::testing
