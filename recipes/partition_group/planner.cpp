#include "recipes/partition_group/planner.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <tuple>
#include <utility>

namespace zkr::recipes::partitions {
namespace {

/// An index into the members.
using seat = std::size_t;
constexpr seat no_seat = std::numeric_limits<seat>::max();

/// The plan that next_plan() is building. It is indexed by partition, whereas the stored plan is indexed by member.
class plan_draft {
 public:
  plan_draft(const group_config& config, std::vector<planned_member> members)
      : config_(config),
        members_(std::move(members)),
        parts_(static_cast<std::size_t>(config.count)),
        loads_(members_.size()) {
    std::map<std::string_view, std::size_t> zones;
    for (seat who = 0; who < members_.size(); ++who) {
      const auto& [terms, owns, standby] = members_[who].plan;
      loads_[who].zone = terms.zone.empty() ? who : zones.emplace(terms.zone, who).first->second;
      if (terms.draining) continue;
      if (takes_more(who)) open_zones_.insert(loads_[who].zone);
      for (const auto number : owns) {
        if (number < config.count && part_at(number).owner == no_seat) give(part_at(number), who);
      }
      for (const auto number : standby) {
        if (number < config.count) part_at(number).standbys.push_back(who);
      }
    }
  }

  std::vector<planned_member> complete() && {
    if (!open_zones_.empty()) {
      promote_standbys();
      set_quotas();
      place_orphans();
      if (!config_.paused) move_excess();
    }
    place_standbys();
    for (auto& one : members_) one.plan.owns = one.plan.standby = {};
    for (int number = 0; number < config_.count; ++number) {
      const auto& one = part_at(number);
      if (one.owner != no_seat) members_[one.owner].plan.owns.push_back(number);
      for (const auto who : one.standbys) members_[who].plan.standby.push_back(number);
    }
    return std::move(members_);
  }

 private:
  struct part {
    seat owner = no_seat;
    bool promoted = false;
    std::vector<seat> standbys;
  };
  struct load {
    std::size_t zone = 0;
    std::int64_t owned = 0;
    std::int64_t quota = 0;
    std::int64_t backed = 0;  ///< The number of partitions for which the member is a standby.
  };
  /// Whether a standby shares its zone with the partition's owner or with another standby. Lower is better.
  enum class overlap : std::uint8_t { none, with_standby, with_owner };
  /// Orders the candidates for a standby by the load that they would then have. A hash breaks ties.
  using standby_key = std::tuple<double, std::uint64_t, seat>;

  part& part_at(int number) { return parts_[static_cast<std::size_t>(number)]; }
  [[nodiscard]] const member_terms& terms_of(seat who) const { return members_[who].plan.terms; }
  [[nodiscard]] bool takes_more(seat who) const { return !members_[who].absent && !terms_of(who).draining; }
  [[nodiscard]] std::int64_t room(seat who) const { return loads_[who].quota - loads_[who].owned; }
  [[nodiscard]] double per_weight(std::int64_t number, seat who) const {
    return static_cast<double>(number) / terms_of(who).weight;
  }

  // ---- owners ----

  void give(part& one, seat to) {
    if (one.owner != no_seat) --loads_[one.owner].owned;
    one.owner = to;
    ++loads_[to].owned;
  }

  void promote_standbys() {
    for (auto& one : parts_) {
      if (one.owner != no_seat) continue;
      const auto after = [&](seat who) { return per_weight(loads_[who].owned + 1, who); };
      auto best = no_seat;
      for (const auto who : one.standbys) {
        if (takes_more(who) && (best == no_seat || after(who) < after(best))) best = who;
      }
      one.promoted = best != no_seat;
      if (one.promoted) give(one, best);
    }
  }

  /// Sets each member's quota to its exact share of the partitions, rounded down or up. Members that already own the
  /// rounded-up number are rounded up first, so that fewer partitions move.
  void set_quotas() {
    std::int64_t weights = 0;
    for (const auto& one : members_) weights += one.plan.terms.draining ? 0 : one.plan.terms.weight;
    std::int64_t left = config_.count;
    std::vector<std::tuple<bool, bool, std::int64_t, seat>> may_round_up;
    for (seat who = 0; who < members_.size(); ++who) {
      if (terms_of(who).draining) continue;
      const auto share = std::int64_t{config_.count} * terms_of(who).weight;
      left -= loads_[who].quota = share / weights;
      if (share % weights != 0)
        may_round_up.emplace_back(room(who) >= 0, members_[who].absent, -(share % weights), who);
    }
    std::sort(may_round_up.begin(), may_round_up.end());
    for (const auto& one : may_round_up) {
      if (left-- > 0) ++loads_[std::get<3>(one)].quota;
    }
    for (seat who = 0; who < members_.size(); ++who) {
      if (takes_more(who)) by_room_.emplace(-room(who), who);
    }
  }

  void move(part& one, seat to) {
    const auto from = one.owner;
    by_room_.erase({-room(to), to});
    if (from != no_seat) by_room_.erase({-room(from), from});
    give(one, to);
    by_room_.emplace(-room(to), to);
    if (from != no_seat) by_room_.emplace(-room(from), from);
  }

  void place_orphans() {
    for (auto& one : parts_) {
      if (one.owner == no_seat) move(one, by_room_.begin()->second);
    }
  }

  /// Moves partitions away from members that are over their quota, preferably to a partition's standby. A partition whose
  /// standby has just become its owner is moved last.
  void move_excess() {
    const auto is_excess = [&](const part& one) { return takes_more(one.owner) && room(one.owner) < 0; };
    for (auto& one : parts_) {
      for (const auto who : one.standbys) {
        if (is_excess(one) && takes_more(who) && room(who) > 0) move(one, who);
      }
    }
    for (const bool promoted : {false, true}) {
      for (auto& one : parts_) {
        const auto to = by_room_.begin()->second;
        if (one.promoted == promoted && is_excess(one) && room(to) > 0) move(one, to);
      }
    }
  }

  // ---- standbys ----

  /// Returns the key that ranks a member as a candidate for standby. The hash that breaks ties changes with the member's
  /// load, so that the standbys of one owner's partitions are spread over many members.
  [[nodiscard]] standby_key key_of(seat who) const {
    auto hash = (std::uint64_t{who} << 32U | static_cast<std::uint64_t>(loads_[who].backed)) * 0x9e3779b97f4a7c15U;
    hash = (hash ^ hash >> 32U) * 0xbf58476d1ce4e5b9U;
    return {per_weight(loads_[who].backed + 1, who), hash ^ hash >> 29U, who};
  }

  void count_standby(seat who, int change) {
    by_backed_.erase(key_of(who));
    loads_[who].backed += change;
    if (takes_more(who)) by_backed_.insert(key_of(who));
  }

  [[nodiscard]] overlap overlap_of(const part& one, std::size_t zone) const {
    const auto is_there = [&](seat who) { return loads_[who].zone == zone; };
    if (is_there(one.owner)) return overlap::with_owner;
    return std::any_of(one.standbys.begin(), one.standbys.end(), is_there) ? overlap::with_standby : overlap::none;
  }

  /// Returns the best new standby for a partition, or no_seat. The lowest zone `overlap` decides first, and then the lowest
  /// load.
  [[nodiscard]] seat best_standby(const part& one) const {
    auto attainable = overlap::with_owner;
    for (auto zone = open_zones_.begin(); zone != open_zones_.end() && attainable != overlap::none; ++zone) {
      attainable = std::min(attainable, overlap_of(one, *zone));
    }
    auto best = no_seat;
    for (const auto& key : by_backed_) {
      const auto who = std::get<2>(key);
      if (who == one.owner || std::find(one.standbys.begin(), one.standbys.end(), who) != one.standbys.end()) continue;
      const auto fit = overlap_of(one, loads_[who].zone);
      if (fit == attainable) return who;
      if (best == no_seat || fit < overlap_of(one, loads_[best].zone)) best = who;
    }
    return best;
  }

  /// Replaces standbys by members in a better zone or with less load. Returns true if it replaced one.
  bool improve_standbys(part& one) {
    bool improved = false;
    for (auto left = one.standbys.size(); left > 0; --left) {
      auto kept = one.standbys.front();
      one.standbys.erase(one.standbys.begin());
      if (const auto other = takes_more(kept) ? best_standby(one) : kept; other != kept) {
        const bool lighter = per_weight(loads_[other].backed + 1, other) < per_weight(loads_[kept].backed, kept);
        if (lighter || overlap_of(one, loads_[other].zone) < overlap_of(one, loads_[kept].zone)) {
          count_standby(std::exchange(kept, other), -1);
          count_standby(kept, +1);
          improved = true;
        }
      }
      one.standbys.push_back(kept);
    }
    return improved;
  }

  void place_standbys() {
    const auto wanted = static_cast<std::size_t>(config_.standbys);
    for (auto& one : parts_) {
      std::erase(one.standbys, one.owner);
      one.standbys.resize(one.owner == no_seat ? 0 : std::min(one.standbys.size(), wanted));
      for (const auto who : one.standbys) ++loads_[who].backed;
    }
    for (seat who = 0; who < members_.size(); ++who) count_standby(who, 0);
    for (auto& one : parts_) {
      while (one.owner != no_seat && one.standbys.size() < wanted) {
        const auto who = best_standby(one);
        if (who == no_seat) break;
        one.standbys.push_back(who);
        count_standby(who, +1);
      }
    }
    // The loop ends, because each replacement either lowers the zone overlap, or keeps the overlap and evens out the load.
    for (bool improved = !config_.paused; improved;) {
      improved = false;
      for (auto& one : parts_) improved = improve_standbys(one) || improved;
    }
  }

  const group_config config_;
  std::vector<planned_member> members_;
  std::vector<part> parts_;
  std::vector<load> loads_;
  // The next three sets describe only the members for which takes_more() is true.
  std::set<std::size_t> open_zones_;
  std::set<std::pair<std::int64_t, seat>> by_room_;
  std::set<standby_key> by_backed_;
};

}  // namespace

std::vector<planned_member> next_plan(const group_config& config, std::vector<planned_member> members) {
  return plan_draft(config, std::move(members)).complete();
}

}  // namespace zkr::recipes::partitions
