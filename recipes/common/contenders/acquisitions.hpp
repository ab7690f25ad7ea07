#pragma once

#include <optional>

#include "recipes/common/contenders/contender_machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// Each function starts the acquisition of one kind of lock, and is defined by that lock's recipe. Recipes that combine locks use
// them. `done` runs on the client's inner strand, or inside the call. Its value is empty if a try-lock is blocked.
namespace zkr::recipes {

using maybe_lock = maybe<held_lock>;
using maybe_permit = maybe<permit>;

void start_mutex(const operations& client, const mutex_options& at, wait_mode if_blocked, handler<maybe_lock> done,
                 call_options wait);
void start_writer(const operations& client, const shared_mutex_options& at, wait_mode if_blocked,
                  handler<maybe_lock> done, call_options wait);
void start_reader(const operations& client, const shared_mutex_options& at, wait_mode if_blocked,
                  handler<maybe_lock> done, call_options wait);
void start_permits(const operations& client, const semaphore_options& at, std::int32_t count, wait_mode if_blocked,
                   handler<maybe_permit> done, call_options wait);

}  // namespace zkr::recipes
