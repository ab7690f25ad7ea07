#include <fmt/format.h>

#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/crash_options.hpp"
#include "cli/run/holder.hpp"

namespace zkr::cli {
namespace {

struct lock_arguments {
  holder_settings settings;
  bool shared = false;
  std::int32_t permits = 0;
  bool restart = false;
  bool only_try = false;
  bool exclusive = false;
  std::string script;
};

constexpr const char* lock_footer =
    R"(zkr lock PATH [OPTIONS] -- COMMAND [ARGUMENTS...]

zkr waits for the lock, runs COMMAND, and then releases the lock. It terminates COMMAND and all of
its descendants before it releases the lock, and before its lease runs out. COMMAND's environment
contains ZKR_FENCING_TOKEN, ZKR_PATH, ZKR_NODE and ZKR_ID. Pass the token to every resource that
COMMAND writes to, and have the resource reject tokens smaller than the largest one it has seen.

COMMAND can use the terminal. The options -n, -w, -s, -x, -E and -c work as in flock(1), and you
can omit the `--`.

The exit status is that of COMMAND (128+N if signal N killed it, 126 or 127 if it could not be
started), or one of these:
  0    With --once-per: the job has already been run in this period.
  110  The lock was not acquired, because --timeout passed, a signal arrived, or --try found the
       lock taken. -E selects another status.
  111  The lock was lost or was about to be lost, so COMMAND was terminated.

Examples:
  zkr lock /jobs/convert -- convert --all
  zkr lock /jobs/nightly --once-per 24h -- backup    from cron, on several hosts
  zkr lock /jobs/convert --try -- convert --all
  zkr --timeout 10s lock /index --shared -- search word
  zkr lock /licences --permits 3 -- simulate model
  zkr lock /private/job --acl auth::cdrwa -- backup  with credentials in ZKR_AUTH)";

/// Returns nullptr if the options fit together.
const char* find_lock_usage_error(const lock_arguments& given) {
  const auto& settings = given.settings;
  if (settings.path == "/") return "PATH: the root cannot be a lock; name a znode below it";
  if (!given.script.empty() && !settings.command.empty())
    return "give only one COMMAND, either after -- or with --command";
  if (given.script.empty() && settings.command.empty()) return "no COMMAND was given; use zkr lock PATH -- COMMAND";
  if (!settings.once_per) return nullptr;
  if (given.shared || given.permits > 0)
    return "--once-per needs an exclusive lock, so it cannot be used with --shared or --permits";
  if (*settings.once_per < std::chrono::seconds(1)) return "--once-per: the period must be a second or longer";
  if (given.restart) return "--once-per cannot be used with --restart; the next host repeats an interrupted run";
  return nullptr;
}

/// Parses a duration. A number without a unit means seconds, as in flock(1).
std::optional<duration> span_or_seconds(const std::string& text) {
  const bool bare = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  const auto parsed = parse_duration(bare ? text + "s" : text);
  return parsed ? std::optional(*parsed) : std::nullopt;
}

}  // namespace

void add_lock_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("lock", "Run a command while holding a lock");
  const auto given = std::make_shared<lock_arguments>();
  add_path(*command, given->settings.path)->description("Path of the lock");
  auto* shared = command->add_flag("-s,--shared", given->shared,
                                   "Acquire a shared (read) lock, which several processes can hold together");
  command->add_flag("-x,--exclusive", given->exclusive, "Acquire an exclusive (write) lock; this is the default")
      ->excludes(shared);
  command
      ->add_option("--permits", given->permits,
                   "Use a semaphore with at most N holders; every process must give the same N")
      ->type_name("N")
      ->check(CLI::Range(1, INT32_MAX).description(""))
      ->excludes(shared);
  command->add_flag("--try,-n,--nonblock", given->only_try, "Do not wait; exit with status 110 if the lock is taken");
  command
      ->add_option_function<std::string>(
          "-w,--wait", [&line](const std::string& text) { line.with.timeout = span_or_seconds(text); },
          "Wait at most this long for the lock, like --timeout.\nA number without a unit means seconds")
      ->check(CLI::Validator(
          [](const std::string& text) { return span_or_seconds(text) ? "" : "must be a duration, such as 10s"; }, ""))
      ->type_name("DURATION");
  command
      ->add_option("-E,--conflict-exit-code", given->settings.not_acquired_status,
                   "Exit with status N instead of 110 if the lock is not acquired")
      ->check(CLI::Range(0, 255).description(""))
      ->type_name("N");
  command->add_option("-c,--command", given->script, "Run LINE with /bin/sh as the COMMAND")->type_name("LINE");
  add_duration(
      *command, "--once-per", [given](duration span) { given->settings.once_per = span; },
      "Run COMMAND once per PERIOD, on the first host that gets the lock.\nIf it fails, the next host runs it again. "
      "zkr does not schedule the\n"
      "job: start zkr once per PERIOD on each host, for example from cron")
      ->type_name("PERIOD");
  add_contender_options(*command, given->settings, given->restart);
  add_crash_options(*command, line.with);
  command->footer(lock_footer);
  command->callback([&line, given] {
    line.run = [&line, given] {
      auto& settings = given->settings;
      settings.command = line.command;
      if (const char* problem = find_lock_usage_error(*given)) {
        fmt::print(stderr, "zkr: lock: {}\n", problem);
        return exit_status::usage;
      }
      if (!given->script.empty()) settings.command = {"/bin/sh", "-c", given->script};
      set_default_id(settings);
      const auto kind = given->shared ? lock_kind::shared : lock_kind::exclusive;
      const auto mode = given->only_try ? wait_mode::try_once : wait_mode::wait;
      settings.acquisition = given->permits > 0 ? permit_acquisition(given->permits, settings, mode)
                                                : lock_acquisition(kind, settings, mode);
      if (!given->restart) settings.when_lost = after_loss_action::exit;
      return run_holder(line.with, settings, line.signals);
    };
  });
}

}  // namespace zkr::cli
