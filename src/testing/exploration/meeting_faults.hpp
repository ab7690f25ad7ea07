#pragma once

#include "testing/exploration/dice.hpp"
#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Whether this seed gets a schedule with coinciding faults.
[[nodiscard]] constexpr bool has_meeting_faults(std::uint64_t seed) noexcept { return seed % 8 == 5; }

/// Fills a schedule for three servers with coinciding faults. Only several faults at once put a lease to the test, and
/// a random schedule rarely times them right. The session timeout T is only a few ticks, where lease rules differ most.
void draw_meeting_faults(dice& random, exploration_schedule& into);

}  // namespace zkr::testing
