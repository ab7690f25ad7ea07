#pragma once

#include "testing/exploration/dice.hpp"
#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Adds episodes of step_kind::stall_follower or step_kind::hold_write from the time `at` on, and an ensemble for them.
void draw_stalls(dice& random, exploration_schedule& into, step_kind kind, duration at);

}  // namespace zkr::testing
