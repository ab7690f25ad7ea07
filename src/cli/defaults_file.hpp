#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

// The option --config, which names a file with defaults for other options.
namespace zkr::cli {

/// @param problem  receives a message during parsing if the file is invalid. No defaults are applied then.
void add_defaults_file(CLI::App& app, std::string& problem);

/// Whether a file of defaults may be read. If so, `app` needs all commands, because the file can have a section for each.
[[nodiscard]] bool may_read_defaults(const std::vector<std::string>& arguments);

}  // namespace zkr::cli
