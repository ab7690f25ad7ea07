#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "recipes/common/contenders/contender_machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// These functions start the calls for a reservation. `done` runs on the client's inner strand, or inside the call. `done`
// receives an empty value if the call would have to wait and `if_blocked` is `try_once`.
namespace zkr::recipes {

void start_reserve(const operations& client, const mutex_options& at, std::string id, duration idle_limit,
                   wait_mode if_blocked, handler<maybe<std::int64_t>> done, call_options wait);
void start_step(const operations& client, const mutex_options& at, std::string id, wait_mode if_blocked,
                handler<maybe<held_lock>> done, call_options wait);

/// Returns held_lock::step() for the znode of a holder.
[[nodiscard]] std::int64_t step_number(std::string_view holder);

/// Returns a transaction that marks a step as running. It creates and deletes a child of the reservation, which raises the
/// reservation's `pzxid` above its `mzxid`. A clean end of the step raises `mzxid` again, so waiters can recognize a killed
/// step. Apache ZooKeeper also raises `pzxid` when it deletes a killed step's znode, but ClickHouse Keeper does not.
[[nodiscard]] transaction mark_of_running_step(const std::string& reservation, const acl_list& acl);

/// The error of a step or a release that does not find its reservation.
[[nodiscard]] error not_reserved(const std::string& lock, const std::string& id);

}  // namespace zkr::recipes
