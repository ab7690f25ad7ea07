#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// How to store JSON numbers that are not 64-bit integers. Unlike a double, a string keeps every digit, such as the 0 of 1.10.
enum class json_fractions { as_doubles, as_strings };

/// Parses one JSON document from a file, a znode or a request. Unlike the JSON library, it rejects a document that is nested
/// deeper than `max_json_depth` or that has the same key twice in one object.
/// @par Errors  invalid_argument: the detail says what is wrong. For a syntax error it gives the column, and it starts with
/// "line N: " if the text contains a line feed. It never quotes a value.
[[nodiscard]] result<nlohmann::json> parse_json(std::string_view text,
                                                json_fractions fractions = json_fractions::as_doubles);

}  // namespace zkr::cli
