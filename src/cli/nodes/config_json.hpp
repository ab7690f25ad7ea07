#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string_view>

#include "zkrecipes/recipes/config_store.hpp"

// A configuration as a JSON document.
namespace zkr::cli {

/// Returns the document that `zkr config get --json` prints. Values that are not UTF-8 are repeated in `content_base64`.
/// @par Errors  invalid_argument: a key is not UTF-8.
[[nodiscard]] result<nlohmann::ordered_json> config_json(std::uint64_t generation, const config_content& content);

/// Parses the document of `config_json`. If `accepts_flat_object` is set, the document can also be an object whose values
/// are strings, numbers and booleans.
[[nodiscard]] result<config_content> parse_config_json(std::string_view text, bool accepts_flat_object);

}  // namespace zkr::cli
