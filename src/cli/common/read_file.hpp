#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "cli/files/limits.hpp"

// The readers of cli/files for commands. They report a failure on standard error, and then return nothing.
namespace zkr::cli {

/// Returns the exact bytes of a file, or of standard input ("-").
[[nodiscard]] std::optional<std::string> read_file(const std::string& name);

/// Returns the text of a file, or of standard input ("-"), as UTF-8 with line feeds.
[[nodiscard]] std::optional<std::string> read_text_file(const std::string& name,
                                                        std::size_t max_bytes = max_settings_bytes);

}  // namespace zkr::cli
