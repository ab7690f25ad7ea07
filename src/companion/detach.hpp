#pragma once

#include <vector>

// How the companion gets rid of the resources that it does not need while it waits.
namespace zkr::companion {

/// Closes all descriptors except `kept`, which get new numbers, and opens /dev/null as the standard streams.
/// @return false if one of `kept` is not open.
[[nodiscard]] bool keep_only(std::vector<int>& kept);

/// Returns free heap memory to the kernel, and unmaps the code and the constants that have been used so far. Those stay in
/// the page cache, and the kernel maps them again when they are needed.
void release_unused_pages() noexcept;

}  // namespace zkr::companion
