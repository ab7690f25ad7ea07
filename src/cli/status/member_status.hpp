#pragma once

#include <string>
#include <vector>

#include "cli/status/lock_status.hpp"

// The reader of recipes whose members do not queue: groups, services, brokers, barriers and shared values.
namespace zkr::cli {

/// may_be_service_instance() judges by the stat alone, and is_service_instance() parses the data.
[[nodiscard]] bool may_be_service_instance(const stat_t& stat);
[[nodiscard]] bool is_service_instance(const read_node& znode);

/// Reads the members of `path`. The result has no recipe if there are none.
/// @param names  The children that may be members. The others are read only if `path` turns out to be a service.
[[nodiscard]] result<lock_status> read_members(client& with, const std::string& path, std::vector<std::string> names);

/// Like read_members(), for all children of `path`. If no child is a member, reads the services or Kafka brokers below `path`.
[[nodiscard]] result<lock_status> find_members(client& with, const std::string& path);

/// Finds the brokers and service instances that publish an endpoint to which no client can connect.
[[nodiscard]] recipe_findings judge_endpoints(const lock_status& members);

}  // namespace zkr::cli
