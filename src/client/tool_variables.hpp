#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace zkr {
struct client_options;
}

namespace zkr::detail {

/// The complete list of environment variables that `zkr` sets for the commands that it runs. client_options::from_env()
/// accepts all of them.
inline constexpr auto passed_variables = std::to_array<std::string_view>(
    {"ZKR_ATTEMPT", "ZKR_CHECKPOINT_FILE", "ZKR_EVENT", "ZKR_FENCING_TOKEN", "ZKR_FILE", "ZKR_ID", "ZKR_NODE",
     "ZKR_OUTER_CONFIG", "ZKR_OUTER_NODES", "ZKR_PARTITION", "ZKR_PATH", "ZKR_SCHEDULED", "ZKR_SCHEDULED_MS",
     "ZKR_SERVERS", "ZKR_STEP", "ZKR_TASK_ATTEMPT", "ZKR_TASK_ID", "ZKR_VERSION"});

[[nodiscard]] inline bool is_passed_variable(std::string_view name) {
  return std::ranges::find(passed_variables, name) != passed_variables.end();
}

/// Whether the tool passes or reads this variable for a purpose of its own.
[[nodiscard]] inline bool is_tool_variable(std::string_view name) {
  return is_passed_variable(name) || name == "ZKR_CONFIG" || name == "ZKR_PASSWORD" ||
         name.starts_with("ZKR_SOURCE_") || name.starts_with("ZKR_TARGET_");
}

/// Whether client_options::from_uri() knows an option with this name.
[[nodiscard]] bool is_client_option(std::string_view name);
/// Sets one option by its URI name, without validating the others. Returns null, or an error message about the value.
[[nodiscard]] const char* set_client_option(client_options& of, std::string_view name, std::string_view value);

}  // namespace zkr::detail
