#include "cli/common/commands.hpp"

namespace zkr::cli {

// This file replaces commands.cpp in the reduced tool that the demo builds.
std::vector<command_adder> command_adders() { return {add_server_command, add_elect_command}; }

}  // namespace zkr::cli
