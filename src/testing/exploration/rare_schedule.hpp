#pragma once

#include <vector>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Adds one or two of the rare events `allowed` to a schedule, using a separate random generator.
[[nodiscard]] exploration_schedule with_rare_events(exploration_schedule drawn, std::vector<step_kind> allowed);

}  // namespace zkr::testing
