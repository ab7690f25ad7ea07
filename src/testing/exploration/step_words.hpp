#pragma once

#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/session.hpp"
#include "zkrecipes/testing/transitions.hpp"

namespace zkr::testing {

/// Describes a recipe's step in the terms of PROTOCOL.md.
[[nodiscard]] transition in_words(const recipes::machine_step& step);
[[nodiscard]] transition in_words(session_state from, const session_info& to);

}  // namespace zkr::testing
