#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/admin/four_letter_words.hpp"

// The commands of Apache's AdminServer.
namespace zkr::backend {

/// Returns the long names of the commands, sorted.
[[nodiscard]] std::vector<std::string> admin_command_names();

/// Runs the command with the given long or short name, and returns a JSON object with Apache's fields, as far as they apply
/// to this server. The fields "command" and "error" are always present. "error" is null on success.
[[nodiscard]] std::string admin_answer(std::string_view command, const std::map<std::string, std::string>& parameters,
                                       processor& server, server_facts& facts, instant at);

}  // namespace zkr::backend
