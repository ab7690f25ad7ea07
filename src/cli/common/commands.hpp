#pragma once

#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): the parser's headers take seconds to compile
class App;
}

namespace zkr::cli {

struct command_line;

// Each function adds the commands of one source file.
void add_read_commands(CLI::App& app, command_line& line);
void add_who_command(CLI::App& app, command_line& line);
void add_history_command(CLI::App& app, command_line& line);
void add_overview_command(CLI::App& app, command_line& line);
void add_write_commands(CLI::App& app, command_line& line);
void add_access_commands(CLI::App& app, command_line& line);
void add_elect_command(CLI::App& app, command_line& line);
void add_lock_command(CLI::App& app, command_line& line);
void add_reservation_commands(CLI::App& app, command_line& line);
void add_cron_command(CLI::App& app, command_line& line);
void add_job_command(CLI::App& app, command_line& line);
void add_handoff_command(CLI::App& app, command_line& line);
void add_pause_commands(CLI::App& app, command_line& line);
void add_break_command(CLI::App& app, command_line& line);
void add_register_command(CLI::App& app, command_line& line);
void add_queue_command(CLI::App& app, command_line& line);
void add_shard_command(CLI::App& app, command_line& line);
void add_partitions_command(CLI::App& app, command_line& line);
void add_server_command(CLI::App& app, command_line& line);
void add_status_command(CLI::App& app, command_line& line);
void add_ensemble_command(CLI::App& app, command_line& line);
void add_reconfig_command(CLI::App& app, command_line& line);
void add_data_command(CLI::App& app, command_line& line);
void add_config_command(CLI::App& app, command_line& line);
void add_copy_commands(CLI::App& app, command_line& line);
void add_tree_commands(CLI::App& app, command_line& line);
void add_operator_commands(CLI::App& app, command_line& line);

/// Call this one last, because its commands describe the others.
void add_manual_commands(CLI::App& app, command_line& line);

using command_adder = void (*)(CLI::App& app, command_line& line);
/// Returns the functions that add the commands of this build, in the order in which to call them.
[[nodiscard]] std::vector<command_adder> command_adders();

}  // namespace zkr::cli
