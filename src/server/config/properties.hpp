#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace zkr::backend {

/// A key with its value, and the number of the line that it starts on.
struct property_line {
  std::string key;
  std::string value;
  int line = 0;
  char separator = '=';  ///< '=', ':', or ' ' if neither follows the key.

  friend bool operator==(const property_line&, const property_line&) = default;
};

struct properties {
  std::vector<property_line> list;  ///< In the order of the text; a key may stand there more than once.
  /// Set where the text cannot be read; `list` has what stands before that line.
  struct fault {
    int line = 0;
    std::string what;
  };
  std::optional<fault> bad;
};

/// Java keeps the white space at the end of a value and any that is escaped. ZooKeeper then trims keys and values.
enum class property_spaces { trimmed, kept };

/// Reads text as java.util.Properties does: `key=value`, `key: value` or `key value`; comments behind '#' or '!' at the
/// start of a line; a backslash at a line's end joins it with the next; escapes \t \n \r \f \uXXXX, and \x for any other
/// x as itself. Bytes from 0x80 on stay as they are (Java takes them for Latin-1). NUL characters are refused. What editors
/// put before the text is understood: see `detail::decode_saved`.
[[nodiscard]] properties parse_properties(std::string_view text, property_spaces spaces = property_spaces::trimmed);

/// A line's text without its end, for a key and a value as they are.
[[nodiscard]] std::string format_property(std::string_view key, std::string_view value);

}  // namespace zkr::backend
