#pragma once

#include "cli/common/command_line.hpp"
#include "cli/run/holder.hpp"

// How long `zkr lock` and `zkr reserve` wait for other holders.
namespace zkr::cli {

/// Adds --try, --wait and -E.
void add_wait_options(CLI::App& command, wait_options& settings);

/// Applies those options and --timeout to `settings` and to `line.with`.
/// @return true if the caller must start with a try-lock, and then wait for the rest of `settings.lock_wait`. As in flock(1), a
/// free lock is then acquired however short the limit is.
[[nodiscard]] bool apply_wait_options(wait_options& settings, command_line& line);

}  // namespace zkr::cli
