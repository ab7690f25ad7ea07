#pragma once

#include "cli/common/command_line.hpp"
#include "cli/transfer/copying.hpp"

// `zkr export` and `zkr import`.
namespace zkr::cli {

void add_export_command(CLI::App& app, command_line& line);
void add_import_command(CLI::App& app, command_line& line);

/// Adds --counters.
void add_counter_option(CLI::App& command, counter_policy& into);
/// Adds --allow-open.
void add_allow_open(CLI::App& command, bool& into);
/// Adds --keep, --replace, --dry-run and --counters.
void add_copy_wishes(CLI::App& command, copy_settings& into);

}  // namespace zkr::cli
