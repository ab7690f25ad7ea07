#pragma once

#include <vector>

// How the companion gets rid of the resources that it does not need while it waits.
namespace zkr::companion {

/// Closes all descriptors except `kept`, which get new numbers, and opens /dev/null as the standard streams.
/// @return false if one of `kept` is not open.
[[nodiscard]] bool keep_only(std::vector<int>& kept);

/// Unmaps the read-only pages that the dynamic linker and the libraries' initializers have touched. They stay in the page
/// cache, and the kernel maps them again when they are used.
void release_startup_pages() noexcept;

}  // namespace zkr::companion
