#pragma once

#include "recipes/common/queue/lock_markers.hpp"
#include "recipes/common/queue/queue_machine.hpp"
#include "recipes/common/queue/sharing.hpp"
#include "zkrecipes/recipes/leader_election.hpp"

namespace zkr::recipes {

/// One candidacy: a place in a queue, under the names of Curator's LeaderLatch.
class leader_election_machine final : public queue_machine {
 public:
  /// The end of a candidate's name before its number.
  static constexpr std::string_view marker = latch_marker;

  /// Of all who line up.
  [[nodiscard]] static std::vector<std::string> markers(const leader_election_options& options) {
    return queue_of(options).markers;
  }

  [[nodiscard]] static queue_settings queue_of(const leader_election_options& options,
                                               std::shared_ptr<queue_crowds> crowds = nullptr) {
    queue_settings queue{.recipe = "leader_election",
                         .path = options.path,
                         .id = options.id,
                         .acl = options.acl,
                         .parent_acl = options.parent_acl,
                         .markers = {std::string(marker)},
                         .marks_from = long_queue,
                         .crowds = std::move(crowds)};
    share_queue(queue, options.extra_lock_patterns, options.own_lock_pattern, options.persistent_parents);
    return queue;
  }

  explicit leader_election_machine(const leader_election_options& options,
                                   std::shared_ptr<queue_crowds> crowds = nullptr)
      : queue_machine(queue_of(options, std::move(crowds))) {}
};

}  // namespace zkr::recipes
