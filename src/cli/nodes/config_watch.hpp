#pragma once

#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "zkrecipes/recipes/config_store.hpp"

namespace zkr::cli {

/// `keys` leaves out the values, which may be passwords, because the output of a publisher often goes to a log.
enum class config_form { keys, lines, json_text };

/// Prints a generation and its changes: "generation 3", and then "+ KEY=VALUE" (added), "~ KEY=VALUE" (changed) or "-
/// KEY" (removed). The JSON form is one document on one line. @return the exit status.
int print_changes(std::uint64_t generation, const std::vector<config_difference>& changes, config_form how);

/// Prints each generation that is seen, with its changes, until a signal comes. @return the exit status.
int watch_config(const connection_settings& with, const std::string& path, config_form how);

}  // namespace zkr::cli
