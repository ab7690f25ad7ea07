#include "cli/common/commands.hpp"

namespace zkr::cli {

std::vector<command_adder> command_adders() {
  return {add_server_command,   add_elect_command,     add_lock_command,    add_handoff_command,
          add_break_command,    add_register_command,  add_queue_command,   add_read_commands,
          add_write_commands,   add_config_command,    add_status_command,  add_ensemble_command,
          add_reconfig_command, add_data_command,      add_access_commands, add_copy_commands,
          add_tree_commands,    add_operator_commands, add_shard_command,   add_partitions_command,
          add_cron_command,     add_overview_command,  add_job_command,     add_reservation_commands,
          add_pause_commands,   add_manual_commands};
}

}  // namespace zkr::cli
