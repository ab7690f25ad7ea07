#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/recipes/config_store.hpp"

// The files that `zkr config publish` reads. src/cli/man/config.txt describes the formats and their detection.
namespace zkr::cli {

enum class config_format { detect, lines, properties, env, json };

struct config_file {
  config_content content;
  /// Warnings that the result may differ from what the author meant; at most one of each kind.
  std::vector<std::string> warnings;
  /// The first warning that points to a likely mistake, or "". The other warnings only explain a rule of the format.
  std::string doubt = {};

  void add_doubt(const std::string& what) {
    warnings.push_back(what);
    if (doubt.empty()) doubt = what;
  }
};

/// @param text  the result of `read_text`.
/// @par Errors  invalid_argument: the detail says what is wrong and in which line. A file without keys is an error too.
[[nodiscard]] result<config_file> parse_config_file(std::string_view text, config_format format);

/// Like `parse_config_file`, but guesses the format from the file's name if possible. Because the format is only a guess, the
/// function fails if the result has a `config_file::doubt`.
[[nodiscard]] result<config_file> parse_named_config_file(std::string_view text, std::string_view name);

}  // namespace zkr::cli
