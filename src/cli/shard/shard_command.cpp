#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/crash_options.hpp"
#include "cli/run/holder.hpp"
#include "cli/shard/shard_loop.hpp"

namespace zkr::cli {
namespace {

constexpr const char* shard_footer =
    R"(The processes that run `zkr shard` with the same PATH share the partitions 0 to N-1. Each of them
runs COMMAND once for every partition that it owns. zkr terminates a command and all of its
descendants before it releases the partition, and before its lease runs out.

COMMAND's environment contains ZKR_PARTITION, ZKR_FENCING_TOKEN, ZKR_PATH, ZKR_ID and
ZKR_CHECKPOINT_FILE. That file contains the partition's checkpoint. COMMAND may replace it with up
to 4096 bytes. zkr stores them after COMMAND has exited, and the next owner receives them.
If COMMAND crashes or gets SIGKILL, the partition keeps its previous checkpoint. With
--checkpoint-every, zkr also stores the file while COMMAND runs, if a rename has replaced it. COMMAND
must then make its work durable before each rename. zkr warns once if COMMAND writes the file in place.

When a partition moves, its command gets SIGTERM, and SIGKILL after --drain-timeout. On SIGTERM or
SIGINT, zkr hands all its partitions over in this way, and exits with status 0. The status is 1 if
it could not store a checkpoint during this last handover. Earlier failures print only a warning.
After Ctrl-C, zkr ends by SIGINT instead (status 130), which stops a calling script.

If a command exits by itself, zkr hands the partitions over and exits with the command's status,
unless you give --restart. Even with --restart, zkr exits if COMMAND cannot be started, or fails
while this host has a fault, such as a closed standard output. If the group is deleted, and does not
exist again one session timeout later, zkr exits with status 1. `zkr partitions PATH` shows the owners.

Examples:
  zkr shard /app/crawlers --count 16 --restart --checkpoint-every 5s -- crawl
  zkr shard /app/indexers --count 64 --id "$HOSTNAME" --weight 2 --restart-grace 1m -- indexer)";

/// Returns nullptr if the options fit together.
const char* find_shard_usage_error(const shard_settings& given) {
  if (given.group.path == "/") return "PATH: the root cannot be a partition group; name a znode below it";
  if (given.command.empty()) return "missing COMMAND; usage: zkr shard PATH --count N -- COMMAND";
  if (given.group.id.empty() && (given.restart_grace || given.group.crash_grace > duration::zero()))
    return "--restart-grace and --crash-grace need --id, because the default ID changes with each start";
  if (std::max(given.restart_grace.value_or(duration::zero()), given.group.crash_grace) > partition_limits::grace)
    return "--restart-grace and --crash-grace must be at most 24h";
  if (given.checkpoint_every > std::chrono::hours(24)) return "--checkpoint-every must be at most 24h";
  return nullptr;
}

void add_shard_times(CLI::App& command, shard_settings& given) {
  add_duration(command, "--drain-timeout", &given.group.drain_timeout,
               "Time that COMMAND has between SIGTERM and SIGKILL when its partition moves (default: 10s)");
  add_duration(command, "--restart-grace", &given.restart_grace,
               "After SIGTERM or SIGINT, keep the partitions reserved for this ID for this long");
  add_duration(command, "--crash-grace", &given.group.crash_grace,
               "After a crash, keep the partitions reserved for this ID for this long (default: 0s)", zero::allowed);
  add_duration(command, "--checkpoint-every", &given.checkpoint_every,
               "Store a checkpoint at most this long after COMMAND has renamed a file onto\nZKR_CHECKPOINT_FILE "
               "(default: only after COMMAND has exited)");
  add_duration(command, "--id-wait", &given.group.id_wait,
               "Time to wait for an earlier process with the same ID to disappear (default: 2s)", zero::allowed);
  add_duration(
      command, "--warn-before", &given.warn_before,
      "Send SIGTERM to COMMAND this long before the lease runs out\n(default: a tenth of the session timeout; limited "
      "to about a third of it)");
}

}  // namespace

void add_shard_command(CLI::App& app, command_line& line) {
  auto* command =
      app.add_subcommand("shard", "Share partitions with other hosts, and run a command for each owned one");
  const auto given = std::make_shared<shard_settings>();
  auto& group = given->group;
  group.id_wait = std::chrono::seconds(2);
  add_path(*command, group.path)->description("Path of the partition group");
  add_integer(*command, "--count", group.initial_count, 1, partition_limits::partitions,
              "Number of partitions, the same for all members (default: that of the existing group)");
  command->add_option("--id", group.id, "Name of this member, unique in the group (default: HOST-PID)")
      ->type_name("ID");
  add_integer(*command, "--weight", group.weight, 1, partition_limits::weight,
              "This member's share of the partitions, relative to others (default: 1)");
  command->add_option("--zone", group.zone, "Rack or availability zone of this member")->type_name("NAME");
  command->add_option("--address", group.address, "Address of this member, for processes that route requests")
      ->type_name("TEXT");
  command->add_flag("--restart", given->restart, "If COMMAND exits by itself, run it again after 1 s");
  add_shard_times(*command, *given);
  add_acl(*command, group.acl);
  add_stop_signal(*command, line.signals);
  add_crash_options(*command, line.with);
  command->footer(shard_footer);
  line.on(command, [&line, given] {
    given->command = line.command;
    if (const char* problem = find_shard_usage_error(*given))
      return exit_with(exit_status::usage, "shard: {}", problem);
    set_default_id(given->group.id);
    given->group.requires_count = given->group.initial_count != 0;
    return run_shard(line.with, *given, line.signals);
  });
}

}  // namespace zkr::cli
