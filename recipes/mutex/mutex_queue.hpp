#pragma once

#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"
#include "recipes/common/contenders/sharing.hpp"
#include "zkrecipes/recipes/mutex.hpp"

namespace zkr::recipes {

/// Returns the queue settings of a mutex. It uses the names of Curator's InterProcessMutex, and each contender blocks
/// all later ones.
[[nodiscard]] inline contender_settings mutex_queue(const mutex_options& options) {
  contender_settings queue{
      .recipe = "mutex",
      .path = options.path,
      .id = options.id,
      .acl = options.acl,
      .parent_acl = options.parent_acl,
      .patterns = {std::string(mutex_pattern), std::string(writer_pattern), std::string(reader_pattern)},
      .marks_from = long_queue,
      .temporary_path = options.temporary_path};
  share_queue(queue, options.extra_lock_patterns, options.own_lock_pattern);
  return queue;
}

}  // namespace zkr::recipes
