#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>

#include "zkrecipes/faults.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::cli {

/// Returns the session ID in a JSON number, or in a string for parse_session().
[[nodiscard]] std::optional<std::int64_t> session_from(const nlohmann::json& value);

/// Parses a rule from a JSON object. Its fields are those of fault_rule, with enumerators given by name, and `delay_ms`
/// for `delay`. `times` may be "always". Missing fields keep their defaults.
///
/// @par Errors  invalid_argument: a field or an enumerator is unknown, or a value has the wrong type or is out of
/// range.
///              The message names it.
[[nodiscard]] result<fault_rule> rule_from(const nlohmann::json& object);

[[nodiscard]] nlohmann::json to_json(const fault_report& report);
[[nodiscard]] nlohmann::json to_json(const server_statistics& counted);

}  // namespace zkr::cli
