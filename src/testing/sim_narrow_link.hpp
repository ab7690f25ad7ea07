#pragma once

#include <cstddef>
#include <memory>

#include "wire/stream.hpp"
#include "zkrecipes/scheduler.hpp"

namespace zkr::testing {

/// Limits a simulated connection to a bandwidth in each direction. The client then receives frames in pieces, and its writes
/// block when the send buffer is full. With a bandwidth of 0, the function returns `wide` itself. Any other
/// bandwidth may change later, but not to 0.
[[nodiscard]] std::shared_ptr<wire::stream> with_bandwidth(std::shared_ptr<wire::stream> wide, scheduler& clock,
                                                           std::shared_ptr<const std::size_t> bytes_per_second);

}  // namespace zkr::testing
