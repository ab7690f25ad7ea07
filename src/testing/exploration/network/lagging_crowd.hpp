#pragma once

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Inserts bursts at the start of a schedule. In a burst, many contenders act at once and lose their connections, while
/// followers lag by about the time of a reconnect. The run has three servers and six to eight contenders, unless `within`
/// sets these numbers.
[[nodiscard]] exploration_schedule with_lagging_crowd(exploration_schedule drawn, const schedule_limits& within = {});

}  // namespace zkr::testing
