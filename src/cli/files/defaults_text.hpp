#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/result.hpp"

// The syntax of the file of defaults. Errors never quote a value, because it may be a password.
namespace zkr::cli {

struct default_entry {
  std::vector<std::string> section;  ///< The command, such as {"config", "set"}. It is empty for a global option.
  std::string key;
  std::optional<std::string> value;  ///< Includes quotes, but no comment. Unset if the line has only a key.
  std::size_t line = 0;
};

/// @par Errors  invalid_argument: the detail starts with "line N: ".
[[nodiscard]] result<std::vector<default_entry>> parse_defaults(std::string_view text);

/// Where an unquoted value is split into several.
enum class list_kind {
  single,       ///< Nowhere.
  words,        ///< At every comma and space.
  acl_entries,  ///< At a comma or space that is followed by `SCHEME:`.
  credentials,  ///< At a comma or space that is followed by `digest:`, or by the scheme of the first value.
};

/// Returns the values in `default_entry::value`, without quotes. A list may be enclosed in square brackets.
[[nodiscard]] result<std::vector<std::string>> split_default(std::string_view value, list_kind kind);

}  // namespace zkr::cli
