#pragma once

#include <string>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Returns "a" for the first contender, and "" for history_entry::nobody.
[[nodiscard]] std::string name_of(std::size_t contender);
/// Formats a time in seconds, as in "12.345678".
[[nodiscard]] std::string in_seconds(duration time);
/// Describes a step without its target and time, as in "cut for 2.5 s".
[[nodiscard]] std::string describe(const step& one);
/// Whether the acquisition of a `began` entry is shared.
[[nodiscard]] bool shared(const history_entry& began);
/// Describes a history entry, as in "grant ended, token 17".
[[nodiscard]] std::string describe(const history_entry& one, const exploration_schedule& of);

}  // namespace zkr::testing
