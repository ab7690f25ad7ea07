#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "zkrecipes/testing/exploration_work.hpp"

namespace zkr::testing {

/// The nodes of a directory, each from its creation to its end: how long may one be shown as there that is gone?
class lives {
 public:
  lives(const simulation& world, const exploration_schedule& in, std::string directory)
      : world_(world), directory_(std::move(directory)), notice_(notice(in)) {}

  /// To be called after every event. @return whether it is time to look at what is shown.
  bool look() {
    if (world_.now() < next_look_) return false;
    next_look_ = world_.now() + std::chrono::milliseconds(100);
    const auto now = world_.find(directory_);
    if (!now || now->stat == changed_) return true;
    changed_ = now->stat;
    for (auto& [czxid, over] : over_) over = std::min(over, world_.now());
    for (const auto& path : world_.nodes(directory_ + "/")) over_[world_.find(path)->stat.czxid] = no_deadline;
    return true;
  }

  /// The server loses everything: its transactions are numbered anew.
  void forget() {
    over_.clear();
    changed_ = {};
  }

  /// Whether that node has been gone for longer than it takes to tell a client that is connected, or to make one that is not
  /// notice that.
  [[nodiscard]] bool long_over(std::int64_t czxid, const work_place& shown_to) const {
    const auto found = over_.find(czxid);
    if (found == over_.end() || found->second == no_deadline) return false;
    const auto since = std::max(found->second, shown_to.awake_since());
    return since != no_deadline && world_.now() - since > notice_;
  }

 private:
  static duration notice(const exploration_schedule& in) {
    double slowest = 1;
    for (const auto rate : in.clock_rates) slowest = std::min(slowest, rate);
    // Each is noticed after two thirds of the time-out; one may end just before, and the next begin while it still reads.
    const auto two_silences = std::chrono::duration_cast<duration>(in.session_timeout * 4 / 3 / slowest);
    // A server that lags, or that has lost its leader and does not know it yet.
    const auto ticks = static_cast<int>(in.world.sync_limit + 1);
    const auto late = in.world.servers == 1 ? duration::zero() : ticks * in.world.tick_time + std::chrono::seconds(2);
    return two_silences + late + std::chrono::seconds(1);
  }

  const simulation& world_;
  const std::string directory_;
  const duration notice_;
  time_point next_look_{};
  stat_t changed_;
  std::map<std::int64_t, time_point> over_;  ///< When each was found gone; no_deadline: it is there.
};

}  // namespace zkr::testing
