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
  std::vector<property_line> list;  ///< In the order of the text. A key may appear more than once.
  /// A syntax error. If there is one, `list` has the properties before that line.
  struct fault {
    int line = 0;
    std::string what;
  };
  std::optional<fault> bad;
};

/// Whether to trim keys and values. Java's parser keeps trailing and escaped white space, and ZooKeeper trims it
/// afterwards.
enum class property_spaces { trimmed, kept };

/// Parses text as java.util.Properties does. A line is `key=value`, `key: value` or `key value`, or a comment that
/// starts with '#' or '!'. A backslash at the end of a line joins it with the next. The escapes are \t \n \r \f and
/// \uXXXX, and any other escaped character stands for itself. Bytes from 0x80 up are kept unchanged (Java reads them as
/// Latin-1). NUL characters are rejected. A byte order mark is handled by `detail::decode_saved`.
[[nodiscard]] properties parse_properties(std::string_view text, property_spaces spaces = property_spaces::trimmed);

/// Formats one `key=value` line, without a newline. The value is escaped.
[[nodiscard]] std::string format_property(std::string_view key, std::string_view value);

}  // namespace zkr::backend
