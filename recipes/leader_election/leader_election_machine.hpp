#pragma once

#include "recipes/common/queue/lock_markers.hpp"
#include "recipes/common/queue/queue_machine.hpp"
#include "recipes/common/queue/sharing.hpp"
#include "zkrecipes/recipes/leader_election.hpp"

namespace zkr::recipes {

/// A candidate without a priority. It is a plain contender of the queue, whom every earlier candidate blocks. Its znode
/// is named `_c_<uuid>-latch-NNNNNNNNNN`, like those of Curator's LeaderLatch, so both can share an election.
class leader_election_machine final : public queue_machine {
 public:
  /// The text before the sequence number in a candidate's name.
  static constexpr std::string_view marker = latch_marker;

  /// Returns the patterns of all candidates, including those of other clients that the options name.
  [[nodiscard]] static std::vector<std::string> markers(const leader_election_options& options) {
    return queue_of(options).markers;
  }

  /// Translates the election's options into the settings of its queue.
  [[nodiscard]] static queue_settings queue_of(const leader_election_options& options,
                                               std::shared_ptr<local_queues> local = nullptr) {
    queue_settings queue{.recipe = "leader_election",
                         .path = options.path,
                         .id = options.id,
                         .acl = options.acl,
                         .parent_acl = options.parent_acl,
                         .markers = {std::string(marker)},
                         .marks_from = long_queue,
                         .temporary_path = options.temporary_path,
                         .local = std::move(local)};
    share_queue(queue, options.extra_lock_patterns, options.own_lock_pattern);
    return queue;
  }

  explicit leader_election_machine(const leader_election_options& options,
                                   std::shared_ptr<local_queues> local = nullptr)
      : queue_machine(queue_of(options, std::move(local))) {}
};

}  // namespace zkr::recipes
