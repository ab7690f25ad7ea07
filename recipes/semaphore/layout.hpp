#pragma once

#include <string>
#include <string_view>

#include "recipes/common/contenders/lock_patterns.hpp"
#include "zkrecipes/path.hpp"

// The directories of a semaphore, as Curator's InterProcessSemaphoreV2 names them. PROTOCOL.md describes them.
namespace zkr::recipes::semaphore_layout {

/// The directory that has a znode for each permit that is held or being taken.
inline constexpr std::string_view leases = lease_directory;
inline constexpr std::string_view locks = "locks";  ///< The queue of the contenders that wait to take leases.

[[nodiscard]] inline std::string leases_of(std::string_view root) { return join_path(root, leases); }
[[nodiscard]] inline std::string locks_of(std::string_view root) { return join_path(root, locks); }

}  // namespace zkr::recipes::semaphore_layout
