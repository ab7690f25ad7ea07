#pragma once

#include <functional>
#include <stop_token>
#include <string>

#include "zkrecipes/operations.hpp"

namespace zkr::recipes::partitions {

/// Takes part in the election of the group's planner, and maintains the plan while elected, until `stop` fires.
/// After an error, it calls `on_failure` and tries again.
void run_planner(const operations& client, const std::string& root, const std::string& id, const acl_list& acl,
                 const std::stop_token& stop, const std::function<void(const error&)>& on_failure);

}  // namespace zkr::recipes::partitions
