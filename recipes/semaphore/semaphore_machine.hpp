#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"
#include "recipes/common/name_reports.hpp"
#include "zkrecipes/recipes/semaphore.hpp"

namespace zkr::recipes {

/// One acquisition of permits. It queues for the semaphore's internal lock, and creates its lease znodes when it has that
/// lock, or when there is room for all earlier waiters too. It emits emit_notice to ask for a wake_up_machine.
/// PROTOCOL.md has the table that this class follows.
class semaphore_machine final : public contender_machine {
 public:
  /// The text before the sequence number in the two directories, as in Curator's InterProcessSemaphoreV2.
  static constexpr std::string_view lock_pattern = "lock-";
  static constexpr std::string_view lease_pattern = recipes::lease_pattern;

  /// @param count  1 to options.permits.
  semaphore_machine(const semaphore_options& options, std::int32_t count, wait_mode if_blocked,
                    std::shared_ptr<local_queues> local = nullptr);

 private:
  using leases_reaction = std::function<void(settled<child_list>)>;

  [[nodiscard]] std::string name_suffix() const override;
  void find_position(const std::vector<contender>& queue) override;
  void on_watched_written() override { list(); }
  void on_turn() override;
  void on_grant_given() override;
  void on_grant_ended() override;
  void withdraw() override;
  void on_reconnected() override;
  void check_turn() override;

  void look_for_room(std::span<const contender> up_to_ours);
  void request_leases(lasting how_long, const leases_reaction& then, const shared_leases* outdated = nullptr);
  void on_lease(settled<created> made);
  void on_path_listed(settled<child_list> children);
  void list_leases();
  void watch_leases();
  [[nodiscard]] bool has_to_wait(settled<child_list> children);
  [[nodiscard]] std::int32_t place_among(const child_list& children);
  [[nodiscard]] std::int32_t lowest_limit(const child_list& children);
  [[nodiscard]] std::int32_t newest_sequence() const;
  [[nodiscard]] bool leaves_room_for_overtaken(const child_list& children) const;
  void wake_others_if_due(std::ptrdiff_t free_permits);
  void give_leases_back();

  const std::int32_t permits_;
  const std::size_t count_;
  const std::string directory_;  // the parent of the leases
  name_reports no_leases_;
  std::set<std::string, std::less<>> stems_;    // our leases' names without their sequence numbers
  std::map<std::string, std::int64_t> leases_;  // the czxids of our existing leases, by path
  try_listings lease_tries_;
  std::vector<contender> overtaken_waiters_;  // The waiters that this try-lock has passed.
  bool has_overtaken_ = false;                // We have gone ahead without the internal lock.
  bool has_waited_ = false;                   // We have found no room at least once, so others may be waiting too.
  bool is_near_front_ = false;                // At most one contender was before us in the last listing.
  bool lists_after_creates_ = false;
};

}  // namespace zkr::recipes
