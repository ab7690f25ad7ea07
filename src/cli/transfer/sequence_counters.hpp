#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/common/progress.hpp"
#include "zkrecipes/client.hpp"

// A znode's sequence counter is the number of children that were ever created under it. No request sets it, so the only
// way to raise it is to create children.
namespace zkr::cli {

enum class counter_policy {
  automatic,  ///< Carry the counters over, but refuse the job if that takes more than `most_counter_steps`.
  carry,
  skip,
};

/// The limit of `automatic`. Raising a counter by 1 adds about 150 bytes to the transaction log of every server.
inline constexpr std::int64_t most_counter_steps = 1'000'000;

struct counter_goal {
  std::string path;
  std::int64_t next_sequence = 0;  ///< The counter must reach at least this value.
  std::int64_t assumed = 0;        ///< A lower bound of the counter, for a znode whose metadata may not be read.
};

/// Raises counters by transactions that create and delete a child many times. No client ever sees that child, and an
/// interruption leaves nothing behind. The function reads each counter first, so it is safe to call it again.
/// @par Errors  cancelled: a signal arrived.
[[nodiscard]] result<void> raise_counters(operations on, std::vector<counter_goal> goals, progress& shown);

}  // namespace zkr::cli
