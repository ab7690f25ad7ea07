#pragma once

#include <filesystem>
#include <iterator>

namespace zkr::testing {

inline auto thread_count() { return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {}); }
inline auto descriptor_count() { return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {}); }

}  // namespace zkr::testing
