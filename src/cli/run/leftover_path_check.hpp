#pragma once

#include <string>

#include "cli/run/holder.hpp"

namespace zkr::cli {

/// Detects a script that locks a new path each time, so that unused znodes pile up. Returns a warning if the lock's path is
/// new, will not be deleted, and has very many siblings. New ancestors are checked too. Returns "" otherwise, and after an
/// error. The library has a similar warning, but it counts per client, and each run of zkr is a new client.
[[nodiscard]] std::string check_for_leftover_paths(operations on, const holder_settings& own, const grant& granted,
                                                   const call_options& wait);

}  // namespace zkr::cli
