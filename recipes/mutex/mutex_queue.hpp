#pragma once

#include "recipes/common/queue/lock_markers.hpp"
#include "recipes/common/queue/queue_machine.hpp"
#include "recipes/common/queue/sharing.hpp"
#include "zkrecipes/recipes/mutex.hpp"

namespace zkr::recipes {

/// Returns the queue settings of a mutex. It uses the names of Curator's InterProcessMutex, and each contender blocks
/// all later ones.
[[nodiscard]] inline queue_settings mutex_queue(const mutex_options& options) {
  queue_settings queue{.recipe = "mutex",
                       .path = options.path,
                       .id = options.id,
                       .acl = options.acl,
                       .parent_acl = options.parent_acl,
                       .markers = {std::string(mutex_marker), std::string(writer_marker), std::string(reader_marker)},
                       .marks_from = long_queue,
                       .temporary_path = options.temporary_path};
  share_queue(queue, options.extra_lock_patterns, options.own_lock_pattern);
  return queue;
}

}  // namespace zkr::recipes
