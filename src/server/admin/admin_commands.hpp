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

/// Runs the command with the given long or short name, and returns a JSON object. The object has those of Apache's
/// fields that apply to this server. It always has "command" and "error", which is null or explains the failure.
[[nodiscard]] std::string admin_answer(std::string_view command, const std::map<std::string, std::string>& parameters,
                                       processor& server, server_facts& facts, instant at);

}  // namespace zkr::backend
