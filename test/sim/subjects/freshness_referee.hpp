#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/testing/exploration_work.hpp"

namespace zkr::testing {

/// Checks that, once the faults have ended, a view that is `fresh` equals the state of the servers without delay.
///
/// The referee counts round trips instead of time. When a fresh view differs, the referee sends a write barrier through
/// the view's client, which is one round trip. Its reply follows every watch event for the current state. The view then
/// gets one round trip for each read that depends on an earlier reply, such as the read of a newly listed child. It is
/// stale if it still differs after that, and neither the servers' state nor the connection has changed.
class freshness_referee {
 public:
  static constexpr std::string_view invariant = "fresh is current";

  /// @param dependent_reads  The longest chain of requests that the view needs to load a change.
  /// @param report           Called with the description of a violation.
  freshness_referee(const simulation& world, int dependent_reads, std::function<void(std::string)> report);

  /// Starts the checks. Call it when the faults have ended.
  void calm() noexcept { next_look_ = {}; }
  /// Whether it is time to call check() for every view. Call it after every event.
  [[nodiscard]] bool is_due();
  /// Checks the view of a participant. `differs` returns true if the view is fresh and differs from the servers' state.
  void check(const work_place& at, std::function<bool()> differs);

 private:
  struct inquiry;
  /// Differs after every change. The count is needed because a deletion leaves no zxid behind on ClickHouse Keeper.
  struct tree_version {
    std::int64_t zxid = 0;
    std::size_t znodes = 0;
    bool operator==(const tree_version&) const = default;
  };

  void wait(const std::shared_ptr<inquiry>& one, int round_trips);
  [[nodiscard]] tree_version current_version() const;

  const simulation& world_;
  const int dependent_reads_;
  const std::function<void(std::string)> report_;
  time_point next_look_ = no_deadline;
  std::set<std::size_t> busy_;  ///< The participants with an inquiry in progress.
};

/// Whether `shown` has exactly the children of `directory`, each with its current `czxid` and `mzxid`.
template <typename Entry>
[[nodiscard]] bool shows_children(const simulation& world, const std::string& directory,
                                  const std::vector<Entry>& shown, std::string Entry::*name) {
  return shown.size() == world.nodes(directory + "/").size() &&
         std::all_of(shown.begin(), shown.end(), [&](const Entry& one) {
           const auto found = world.find(directory + "/" + one.*name);
           return found && found->stat.czxid == one.czxid && found->stat.mzxid == one.mzxid;
         });
}

}  // namespace zkr::testing
