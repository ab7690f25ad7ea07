#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "recipes/common/name_reports.hpp"
#include "recipes/common/queue/lock_markers.hpp"
#include "recipes/common/queue/queue_machine.hpp"
#include "zkrecipes/recipes/semaphore.hpp"

namespace zkr::recipes {

/// One acquisition of permits: a contender of the semaphore's lock, which takes its lease nodes once that lock is its.
/// PROTOCOL.md has the table that this class follows.
class semaphore_machine final : public queue_machine {
 public:
  /// What stands before the number in the names of both directories (Curator's InterProcessSemaphoreV2).
  static constexpr std::string_view lock_marker = "lock-";
  static constexpr std::string_view lease_marker = recipes::lease_marker;

  /// @param count  1 to options.permits.
  semaphore_machine(const semaphore_options& options, std::int32_t count, queue_patience patience,
                    std::shared_ptr<local_queues> local = nullptr);

  /// Returns the number of permits that the name of a lease shows, if any.
  [[nodiscard]] static std::optional<std::int32_t> permits_in(std::string_view name);

 private:
  void find_position(const std::vector<contender>& queue) override;
  void on_turn() override;
  void on_grant_given() override;
  void on_grant_ended() override;
  void withdraw() override;
  void on_reconnected() override;
  void check_turn() override;

  void on_lease(settled<created> made);
  void list_leases();
  void watch_leases();
  [[nodiscard]] bool has_to_wait(settled<child_list> children);
  [[nodiscard]] std::optional<std::int32_t> place_among(const child_list& children);
  [[nodiscard]] std::int32_t lowest_limit(const child_list& children);
  void give_leases_back();

  const std::int32_t permits_;
  const std::size_t count_;
  const std::string directory_;  // of the leases
  name_reports no_leases_;
  std::set<std::string, std::less<>> stems_;    // of our leases' names
  std::map<std::string, std::int64_t> leases_;  // path and czxid of those that are there
  try_listings lease_tries_;
  bool has_overtaken_ = false;  // a try-lock has gone ahead without the internal lock
  bool listed_too_early_ = false;
};

}  // namespace zkr::recipes
