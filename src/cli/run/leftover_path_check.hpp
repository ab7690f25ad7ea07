#pragma once

#include <string>

#include "cli/run/holder.hpp"

namespace zkr::cli {

/// Returns a warning if `granted` is the first grant on a new path that will not be deleted, and that path or a new
/// ancestor has very many siblings. Otherwise, and after an error, it returns "". The library's own warning counts the
/// paths of one client, but each call of the tool has a new client.
[[nodiscard]] std::string check_for_leftover_paths(operations on, const holder_settings& own, const grant& granted,
                                                   const call_options& wait);

}  // namespace zkr::cli
