#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/result.hpp"

namespace zkr::cli {

struct dotenv_entry {
  std::string key;
  std::string value;
  std::size_t line = 0;
  bool has_reference = false;  ///< The value has `$NAME`, `${` or `$(` where a shell would expand it.
};

/// Whether the line starts with the word `export` and a key.
[[nodiscard]] bool is_export_line(std::string_view line);

/// Parses a .env file, whose lines have the form `[export] KEY = VALUE [# comment]`. A value in single quotes is literal. A
/// value in double quotes can have the escapes \n, \r, \t, \", \\ and \$. Both can span lines. Variables are not expanded.
/// @par Errors  invalid_argument: the detail starts with "line N: ", and never quotes the line.
[[nodiscard]] result<std::vector<dotenv_entry>> parse_dotenv(std::string_view text);

}  // namespace zkr::cli
