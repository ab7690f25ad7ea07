#pragma once

#include <vector>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Adds one or two of the rare events `allowed` to a schedule, with random numbers of its own.
[[nodiscard]] exploration_schedule with_rare_events(exploration_schedule drawn, std::vector<step_kind> allowed);

}  // namespace zkr::testing
