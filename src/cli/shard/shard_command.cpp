#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/acl_check.hpp"
#include "cli/common/command_line.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/signals.hpp"
#include "cli/common/text.hpp"
#include "cli/run/command_loop.hpp"
#include "cli/run/crash_options.hpp"
#include "cli/run/holder.hpp"
#include "cli/shard/checkpoint_files.hpp"
#include "cli/shard/supervisor_factory.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::cli {
namespace {

/// The settings of `zkr shard`.
struct shard_settings {
  /// The tool enforces `group.drain_timeout` itself. The library might release a partition whose command is still running.
  partition_group_options group;
  std::optional<duration> restart_grace;  ///< After a stop signal, the partitions stay reserved for this long.
  std::optional<duration> warn_before;
  std::optional<duration> checkpoint_every;
  bool restart = false;  ///< Whether to rerun a command that has exited by itself.
  std::vector<std::string> command;
};

using recipes::partitions::group_paths;

/// The pause before a command that has exited by itself is run again.
constexpr duration shard_restart_delay = std::chrono::seconds(1);

/// A partition that this member owns, and the one run of the command for it.
struct partition_job {
  partition_job(partition given, const std::function<void()>& wake) : owned(std::move(given)), lease(owned, wake) {}

  partition owned;
  lease_watch lease;
  supervised_command* command = nullptr;          ///< Null if the command was not started.
  int status = exit_status::signalled + SIGKILL;  ///< The command's status; unchanged if its supervisor is killed.
  time_point keep_until{};  ///< The partition is not released before this time, unless it is revoked or at risk.
};

class shard_loop final : public command_loop {
 public:
  /// @param factory  receives the supervisor factory when run() starts it. The factory must outlive the supervisors
  /// that this object owns, so the caller owns the factory.
  shard_loop(const connection_settings& connection, const shard_settings& settings, const inherited_signals& signals,
             std::optional<supervisor_factory>& factory)
      : command_loop(connection, {.command = {settings.command, signals, command_kind::detached},
                                  .default_wait = default_timeout,
                                  .warn_before = settings.warn_before,
                                  .is_script_step = true,
                                  .forwards_stop = false,
                                  .awaited = "a partition of " + printable(settings.group.path)}),
        settings_(settings),
        factory_(factory),
        files_(settings.checkpoint_every) {}

 private:
  int start_processes() override {
    if (const auto made = files_.create(); !made)
      return print_error(made.error(), "set TMPDIR to a writable directory");
    auto started = supervisor_factory::start(options_.command, [this] { files_.remove(); });
    if (!started) {
      files_.remove();
      return print_error(started.error());
    }
    all_clear_ = factory_.emplace(*std::move(started)).all_clear();
    return exit_status::ok;
  }

  int begin() override {
    const auto& path = settings_.group.path;
    auto options = settings_.group;
    const int status =
        choose_acl(client_, connection_, options.acl, {.directory = path, .relied_on = {path}}, request_wait());
    if (status != exit_status::ok) return status;
    options.drain_timeout = std::nullopt;
    const auto timeout = connection_.timeout.value_or(default_timeout) + options.id_wait;
    group_.emplace(client_, std::move(options));
    auto on_assigned = on_loop([this](partition owned) { start_job(std::move(owned)); });
    group_->async_join({.on_assigned = std::move(on_assigned), .on_revoked = [wake = waker()](int) { wake(); }},
                       on_loop([this](const auto& end) { on_joined(end); }), {.timeout = timeout});
    return exit_status::ok;
  }

  time_point poll_state() override {
    const auto now = boot_clock::now();
    if (now >= recreated_by_) give_up_group();
    if (const auto kept = jobs_.empty() ? result<void>() : files_.maintain(); !kept && !leaving_)
      leave(print_error(kept.error()));
    jobs_.remove_if([this](partition_job& job) { return advance(job); });
    if (!jobs_.empty()) return next_lease_poll();
    if (!leaving_) return recreated_by_;
    exit_by_ = std::min(exit_by_, now + release_timeout);
    if ((is_member_ || !releases_.empty()) && now < exit_by_) return exit_by_;
    for (const auto& [key, fate] : releases_) on_unconfirmed(key.first, fate, "the server has not answered");
    status_ = leaving_;
    return no_deadline;
  }

  void on_background_error(const error& problem) override {
    // invalid_argument means that the library cannot get a lease with these settings, and has already left the group.
    if (problem.code() == errc::invalid_argument) {
      is_member_ = false;
      if (!leaving_) leave(print_error(problem));
      return;
    }
    // Ignore an error about a checkpoint here, because on_unconfirmed() reports a checkpoint that was not stored.
    if (!problem.path().starts_with(settings_.group.path + "/checkpoints/")) command_loop::on_background_error(problem);
  }

  void on_joined(const result<void>& end) {
    if (leaving_) return;
    is_member_ = end.has_value();
    if (end) {
      watch_group();
      return log("joined {} as {}", printable(settings_.group.path), printable(settings_.group.id));
    }
    const auto code = end.error().code();
    leave(print_error(end.error(), code == errc::node_exists ? "give each process its own --id, or raise --id-wait"
                                   : code == errc::no_node   ? "give --count to create the group"
                                                             : ""));
  }

  /// Makes the tool exit if the group is deleted, so that a service manager can restart it. A running member never recreates
  /// its group.
  void watch_group() {
    auto on_change = on_loop([this](const node_change& config) {
      const bool is_gone = !config.node && !config.problem;
      recreated_by_ = is_gone ? std::min(recreated_by_, boot_clock::now() + client_.session().timeout) : no_deadline;
    });
    config_watch_ = client_.watch(join_path(settings_.group.path, group_paths::config), std::move(on_change));
  }

  void give_up_group() {
    recreated_by_ = no_deadline;
    if (leaving_) return;
    leave(print_error(
        error(errc::no_node, "shard", settings_.group.path,
              "the partition group was deleted, or the servers have lost their data"),
        "a running member never creates the group again, even with --restart; a new zkr shard --count process does"));
  }

  void start_job(partition given) {
    auto& job = jobs_.emplace_back(std::move(given), waker());
    const auto& owned = job.owned;
    if (leaving_ || job.lease.at_risk()) return;
    const auto file = files_.write(owned);
    auto runner = file ? factory_->new_supervisor() : file.error();
    if (!runner) return leave(print_error(runner.error()));
    job.command = &commands_.emplace_back(*std::move(runner));
    start(*job.command, {.environment = {{"ZKR_PARTITION", fmt::to_string(owned.number())},
                                         {"ZKR_FENCING_TOKEN", fmt::to_string(owned.fencing_token())},
                                         {"ZKR_PATH", settings_.group.path},
                                         {"ZKR_ID", settings_.group.id},
                                         {"ZKR_CHECKPOINT_FILE", *file}},
                         .resource = fmt::format("partition {}", owned.number()),
                         .lease = &job.lease,
                         .is_handed_over = [&owned] { return owned.revoked(); },
                         .handover_grace = settings_.group.drain_timeout,
                         .on_end = [this, &job](const command_end& end) { on_job_end(job, end); }});
    log("partition {}: started, fencing token {}", owned.number(), owned.fencing_token());
  }

  /// @return true if the job is over, and its partition is being released.
  bool advance(partition_job& job) {
    if (job.command != nullptr && job.command->running()) {
      files_.store_if_renamed(job.owned);
      if (!leaving_ && !job.owned.revoked()) files_.warn_if_rewritten(job.owned);
      if (leaving_ && !is_member_) job.command->terminate(settings_.group.drain_timeout);
      return false;
    }
    if (!leaving_ && boot_clock::now() < job.keep_until && !job.lease.at_risk()) return false;
    commands_.remove_if([&job](const supervised_command& one) { return &one == job.command; });
    log("partition {}: released", job.owned.number());
    const std::pair key(job.owned.number(), job.owned.fencing_token());
    const auto fate =
        job.command != nullptr ? files_.collect(job.owned, job.status) : checkpoint_files::fate::unchanged;
    job.owned.async_release(on_loop([this, key](const result<void>& end) {
      const auto release = releases_.extract(key);
      if (release && !end) on_unconfirmed(key.first, release.mapped(), end.error().message());
    }));
    releases_[key] = fate;
    if (fate == checkpoint_files::fate::dropped) fail_departure();
    return true;
  }

  void on_unconfirmed(int number, checkpoint_files::fate fate, std::string_view why) {
    if (fate != checkpoint_files::fate::sent) return;
    print_message("warning: partition {} may keep its previous checkpoint: {}", number, printable(why));
    fail_departure();
  }

  /// Makes the tool exit with a failure. Exit status 0 would mean that every partition was handed over with its checkpoint.
  void fail_departure() {
    if (leaving_ == exit_status::ok) leaving_ = exit_status::failure;
  }

  void on_job_end(partition_job& job, const command_end& end) {
    const int number = job.owned.number();
    job.status = end.status;
    if (end.terminated || leaving_) {  // An exit that the tool itself has caused is not a failure.
      if (end.has_run && end.status != 0 && end.status != 128 + options_.command.signals.stop_signal &&
          end.status != 128 + SIGKILL) {
        print_message("warning: the command of partition {} exited with status {} while it was being terminated",
                      number, end.status);
      }
      if (leaving_ || job.owned.revoked()) return;
      return print_message("partition {} was lost or was about to be lost, so its command was terminated", number);
    }
    const auto fault = settings_.restart ? find_host_fault(end) : std::nullopt;
    const bool restarts = settings_.restart && !fault;
    print_message("the command of partition {} exited with status {}; {}{}", number, end.status,
                  restarts ? "running it again in 1s" : "leaving the group", fault ? ", because " + fault->reason : "");
    if (!restarts) return leave(fault ? fault->status : end.status);
    job.keep_until = boot_clock::now() + shard_restart_delay;
  }

  void on_stop(int signal) override {
    // After a second signal, exit without waiting for the next owners.
    if (leaving_ && signal != 0) is_member_ = false;
    leave(exit_status::ok, signal != 0 ? settings_.restart_grace : std::nullopt);
  }

  /// Starts to leave the group. The library then revokes the partitions, which terminates their commands.
  void leave(int status, std::optional<duration> grace = std::nullopt) {
    if (leaving_) return;
    leaving_ = status;
    if (!is_member_) return;
    auto done = on_loop([this](const auto& end) { on_left(end); });
    const call_options wait{.timeout = connection_.timeout.value_or(default_timeout)};
    if (grace) return group_->async_leave_for_restart(*grace, std::move(done), wait);
    group_->async_drain(std::move(done), wait);
  }

  void on_left(const result<void>& end) {
    is_member_ = false;
    const bool was_ignored =
        std::any_of(jobs_.begin(), jobs_.end(), [](const auto& job) { return !job.owned.revoked(); });
    if (end || end.error().code() != errc::timed_out || !was_ignored) return;
    print_message(
        "warning: the planner has not answered within --timeout, so the commands are terminated without waiting for "
        "their next owners; run zkr doctor {}",
        printable(settings_.group.path));
  }

  template <typename... Arguments>
  void log(fmt::format_string<Arguments...> format, Arguments&&... arguments) const {
    if (connection_.verbose) print_message("{}", fmt::format(format, std::forward<Arguments>(arguments)...));
  }

  const shard_settings& settings_;
  std::optional<supervisor_factory>& factory_;
  checkpoint_files files_;
  std::optional<partition_group> group_;
  subscription config_watch_;
  /// If the group has been deleted, the tool exits at this time, unless another process has recreated the group.
  time_point recreated_by_ = no_deadline;
  std::list<partition_job> jobs_;
  std::optional<int> leaving_;  ///< The exit status. It is set as soon as the tool starts to leave.
  /// True from a successful join until the tool stops waiting for the handoff of its partitions.
  bool is_member_ = false;
  /// The releases that the server has not confirmed yet, by partition and fencing token.
  std::map<std::pair<int, std::int64_t>, checkpoint_files::fate> releases_;
  time_point exit_by_ = no_deadline;
};

/// Joins the group, and runs the command once for each partition that this member owns. @return the tool's exit status.
int run_shard(const connection_settings& connection, const shard_settings& settings, const inherited_signals& signals) {
  std::optional<supervisor_factory> factory;
  return shard_loop(connection, settings, signals, factory).run();
}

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
