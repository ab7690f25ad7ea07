#pragma once

#include <optional>

#include "recipes/common/queue/queue_machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// How an acquisition of each lock begins, for a recipe that is made of locks. `done` is called on the client's inner strand, or
// within the call; unset where patience is `once` and the lock is not to be had now. Defined by each lock's own recipe.
namespace zkr::recipes {

using maybe_lock = maybe<held_lock>;
using maybe_permit = maybe<permit>;

void start_mutex(const operations& client, const mutex_options& at, queue_patience patience, handler<maybe_lock> done,
                 call_options wait);
void start_writer(const operations& client, const shared_mutex_options& at, queue_patience patience,
                  handler<maybe_lock> done, call_options wait);
void start_reader(const operations& client, const shared_mutex_options& at, queue_patience patience,
                  handler<maybe_lock> done, call_options wait);
void start_permits(const operations& client, const semaphore_options& at, std::int32_t count, queue_patience patience,
                   handler<maybe_permit> done, call_options wait);

}  // namespace zkr::recipes
