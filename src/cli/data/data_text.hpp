#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "server/state/database.hpp"
#include "server/state/transaction.hpp"

// Converts the contents of a data directory to JSON objects, and those to lines of text.
namespace zkr::cli {

[[nodiscard]] nlohmann::ordered_json transaction_json(const backend::transaction& what);

enum class data_of_nodes { left_out, shown };
[[nodiscard]] nlohmann::ordered_json node_json(const backend::database& of, const backend::node& which,
                                               data_of_nodes data);
[[nodiscard]] nlohmann::ordered_json session_json(const backend::database& of, std::int64_t id);

/// Formats the fields of an object as "name=value" on one line, without a newline. Zxids and session IDs are
/// hexadecimal, times are in UTC, and text is escaped for a terminal. The path or zxid at the start of the line has no
/// name.
[[nodiscard]] std::string object_line(const nlohmann::ordered_json& object);

/// Whether a transaction affects the znode at `path` or one of its descendants.
[[nodiscard]] bool concerns(const backend::transaction& what, std::string_view path);

}  // namespace zkr::cli
