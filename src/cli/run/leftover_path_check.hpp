#pragma once

#include <string>

#include "cli/run/holder.hpp"

namespace zkr::cli {

/// Detects a script that locks a new path in each call, so that unused znodes pile up. Returns a warning if `granted` is the first
/// grant on a new path that will not be deleted, and that path or a new ancestor has very many siblings. Otherwise, and after an
/// error, returns "". The library's own warning misses this case, because it counts per client, and each call has a new client.
[[nodiscard]] std::string check_for_leftover_paths(operations on, const holder_settings& own, const grant& granted,
                                                   const call_options& wait);

}  // namespace zkr::cli
