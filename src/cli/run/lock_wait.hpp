#pragma once

#include <functional>

#include "cli/common/command_line.hpp"
#include "cli/run/holder.hpp"

// How long `zkr lock` and `zkr reserve` wait for other holders.
namespace zkr::cli {

/// Adds --try, --wait and -E.
void add_wait_options(CLI::App& command, holder_settings& settings);

/// Applies those options and --timeout to `settings` and to `line.with`.
/// @param set_acquisition  Sets `settings.acquisition` for one mode. Its error is returned.
[[nodiscard]] result<void> apply_wait_options(holder_settings& settings, command_line& line,
                                              const std::function<result<void>(wait_mode)>& set_acquisition);

}  // namespace zkr::cli
