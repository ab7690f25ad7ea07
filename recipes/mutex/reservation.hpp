#pragma once

#include <cstdint>
#include <string>

#include "recipes/common/queue/queue_machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// How the calls for a reservation begin. `done` runs on the client's inner strand, or inside the call. Its value is unset if
// `patience` is `once` and the call would have to wait.
namespace zkr::recipes {

void start_reserve(const operations& client, const mutex_options& at, std::string id, duration idle_limit,
                   queue_patience patience, handler<maybe<std::int64_t>> done, call_options wait);
void start_step(const operations& client, const mutex_options& at, std::string id, queue_patience patience,
                handler<maybe<held_lock>> done, call_options wait);

/// The error of a step or a release that does not find its reservation.
[[nodiscard]] error not_reserved(const std::string& lock, const std::string& id);

}  // namespace zkr::recipes
