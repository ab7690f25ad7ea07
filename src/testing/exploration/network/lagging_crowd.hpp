#pragma once

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Begins a schedule with bursts in which a crowd of contenders acts at once, and loses its connections while followers lag by
/// about the time of a reconnect. The run has three servers and six to eight contenders, unless `within` fixes these numbers.
[[nodiscard]] exploration_schedule with_lagging_crowd(exploration_schedule drawn, const schedule_limits& within = {});

}  // namespace zkr::testing
