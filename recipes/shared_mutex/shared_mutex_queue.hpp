#pragma once

#include "recipes/common/contenders/sharing.hpp"
#include "recipes/shared_mutex/shared_mutex_machine.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

namespace zkr::recipes {

enum class lock_mode { exclusive, shared };

/// Returns the queue settings of a shared mutex, in which readers do not block each other.
[[nodiscard]] inline contender_settings shared_mutex_queue(const shared_mutex_options& options, lock_mode mode) {
  contender_settings queue{
      .recipe = "shared_mutex",
      .path = options.path,
      .id = options.id,
      .acl = options.acl,
      .parent_acl = options.parent_acl,
      .patterns = {std::string(writer_pattern), std::string(reader_pattern), std::string(mutex_pattern)},
      .temporary_path = options.temporary_path,
      .make = [](contender_settings settings) -> std::unique_ptr<settled_machine> {
        return std::make_unique<shared_mutex_machine>(std::move(settings));
      }};
  if (mode == lock_mode::shared) {
    std::swap(queue.patterns[0], queue.patterns[1]);
    queue.non_blocking = {std::string(reader_pattern)};
  }
  share_queue(queue, options.extra_lock_patterns, {});
  return queue;
}

}  // namespace zkr::recipes
