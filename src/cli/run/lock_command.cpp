#include <algorithm>
#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/crash_options.hpp"
#include "cli/run/job_arguments.hpp"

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
  // Each call makes one attempt, and cron has started it by this host's clock.
  job_arguments job = {.options = {.path = {}, .max_attempts = 0, .retry_delay = {}, .max_clock_skew = std::nullopt}};

  [[nodiscard]] bool is_job() const { return job.once_per || !job.expression.empty(); }
};

constexpr const char* lock_footer =
    R"(zkr waits for the lock, runs COMMAND, and then releases the lock. If COMMAND succeeds, zkr also
waits for its background processes, except for daemons. It terminates COMMAND and all remaining
descendants before it releases the lock, and before its lease runs out. COMMAND's environment
contains ZKR_FENCING_TOKEN, ZKR_PATH, ZKR_NODE and ZKR_ID. Pass the token to every resource that
COMMAND writes to, and have the resource reject tokens smaller than the largest one it has seen.

COMMAND can use the terminal. The options -n, -w, -s, -x and -E work as in flock(1). So does -c,
but with /bin/sh instead of $SHELL. You can omit the `--`, unless COMMAND has one of its own.
--time-limit and the other options for a job's runs need --schedule or --once-per.

The exit status is that of COMMAND (128+N if signal N killed it, 126 or 127 if it could not be
started), or one of these:
  0    With --schedule or --once-per: the job is already done, or is paused.
  1    The job is not done, but --attempts, --retry-delay or --missed skip allows no run now.
  110  The lock was not acquired, because --timeout passed, a signal arrived, or --try found the
       lock taken. -E selects another status. After Ctrl-C, zkr ends by SIGINT instead.
       If zkr could not connect to a server in time, the status is 1.
  111  The lock was lost or was about to be lost, so COMMAND was terminated.
  124  The run exceeded --time-limit.

Examples:
  zkr lock /jobs/convert -- convert --all
  zkr lock /jobs/nightly --schedule '0 3 * * *' -- backup    in that crontab line, on several hosts
  zkr lock /jobs/nightly --once-per 24h -- backup
  zkr lock /jobs/convert --try -- convert --all
  zkr --timeout 10s lock /index --shared -- search word
  zkr lock /licences --permits 3 -- simulate model
  zkr lock /private/job --acl auth::cdrwa -- backup  with credentials in ZKR_AUTH)";

/// However short --wait is, the server has this long to respond.
constexpr duration least_server_timeout = std::chrono::seconds(5);

void drop_unfit_defaults(lock_arguments& given, const command_line& line) {
  std::erase_if(given.job.given, [&line](const std::string& option) { return !line.is_typed(option); });
  if (!line.command.empty()) line.drop_default("--command", given.script);
  if (given.is_job()) line.drop_default("--restart", given.restart);
  if (!given.job.once_per) return;
  line.drop_default("--time-zone", given.job.zone);
  if (!line.is_typed("--missed")) given.job.options.missed = missed_firings::run_latest;
}

/// Returns an empty string if the options fit together.
std::string find_lock_usage_error(const lock_arguments& given) {
  const auto& settings = given.settings;
  if (settings.path == "/") return "PATH: the root cannot be a lock; name a znode below it";
  if (!given.script.empty() && !settings.command.empty())
    return "give only one COMMAND, either after -- or with --command";
  if (given.script.empty() && settings.command.empty()) return "no COMMAND was given; use zkr lock PATH -- COMMAND";
  if (!given.is_job()) return given.job.given.empty() ? "" : given.job.given.back() + " needs --schedule or --once-per";
  const std::string name = given.job.once_per ? "--once-per" : "--schedule";
  if (given.shared || given.permits > 0)
    return name + " needs an exclusive lock, so it cannot be used with --shared or --permits";
  if (given.restart) return name + " cannot be used with --restart; the next host repeats an interrupted run";
  if (given.job.once_per && (!given.job.zone.empty() || given.job.options.missed != missed_firings::run_latest))
    return "--time-zone and --missed need --schedule, because --once-per has no fixed times";
  return {};
}

/// Parses a duration. A number without a unit means seconds and may have a fraction, as in flock(1).
std::optional<duration> span_or_seconds(const std::string& text) {
  if (text.find_first_not_of("0123456789.") != std::string::npos) return parse_duration(text);
  const auto point = std::min(text.find('.'), text.size());
  auto fraction = text.substr(std::min(point + 1, text.size()));
  if (text.empty() || text == "." || fraction.find('.') != std::string::npos) return std::nullopt;
  fraction.resize(9, '0');
  return parse_duration(text.substr(0, point) + fraction + "ns");
}

result<void> set_acquisition(lock_arguments& given, wait_mode mode) {
  auto& settings = given.settings;
  if (given.is_job()) {
    return set_job(settings, given.job,
                   mode == wait_mode::try_once ? recipes::job_wait::for_nothing : recipes::job_wait::for_lock);
  }
  const auto kind = given.shared ? lock_kind::shared : lock_kind::exclusive;
  settings.acquisition =
      given.permits > 0 ? permit_acquisition(given.permits, settings, mode) : lock_acquisition(kind, settings, mode);
  return {};
}

/// --try, --wait and --timeout all limit the wait. A typed option beats a default, and otherwise the first of them wins.
void resolve_wait_limit(lock_arguments& given, const command_line& line) {
  auto& wait = given.settings.lock_wait;
  if (given.only_try && (line.is_typed("--try") || !line.is_typed("--wait"))) {
    if (wait > duration::zero()) line.warn_of_no_effect({"--wait"}, "with --try");
    wait = duration::zero();
  }
  if (wait <= duration::zero()) return;  // Beside a limit of 0, --timeout limits the wait for the server.
  if (line.is_typed("--wait")) return line.warn_of_no_effect({"--timeout"}, "with a --wait above 0");
  if (line.is_typed("--timeout")) wait.reset();
}

/// Applies --try and --wait. They limit the wait for other holders, which is not the same as the wait for the server.
result<void> set_waiting(lock_arguments& given, connection_settings& connection) {
  auto& settings = given.settings;
  if (settings.lock_wait == duration::zero()) {
    if (!connection.timeout) connection.timeout = default_timeout;
    return set_acquisition(given, wait_mode::try_once);
  }
  if (settings.lock_wait) connection.timeout = std::max(*settings.lock_wait, least_server_timeout);
  auto set = set_acquisition(given, wait_mode::wait);
  if (!set || !settings.lock_wait || *settings.lock_wait >= least_server_timeout) return set;
  const auto waiting = settings.acquisition;
  set = set_acquisition(given, wait_mode::try_once);
  settings.acquisition = try_then_wait(settings.acquisition, waiting, *settings.lock_wait);
  return set;
}

}  // namespace

void add_lock_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("lock", "Run a command while holding a lock");
  const auto given = std::make_shared<lock_arguments>();
  add_path(*command, given->settings.path)->description("Path of the lock");
  auto* shared = command->add_flag("-s,--shared", given->shared,
                                   "Acquire a shared (read) lock, which several processes can hold together");
  command->add_flag("-x,-e,--exclusive", given->exclusive, "Acquire an exclusive (write) lock; this is the default")
      ->excludes(shared);
  add_integer(*command, "--permits", given->permits, 1, INT32_MAX,
              "Use a semaphore with at most N holders; if processes give different N, the lowest applies")
      ->excludes(shared);
  command->add_flag("--try,-n,--nonblock,--nb", given->only_try,
                    "Do not wait; exit with status 110 if the lock is taken");
  add_parsed(*command, "-w,--wait", given->settings.lock_wait, span_or_seconds, "a duration, such as 10s",
             "Wait at most this long for the lock; 0 is the same as --try.\n"
             "A number without a unit means seconds, as in 0.5")
      ->type_name("DURATION");
  add_integer(*command, "-E,--conflict-exit-code", given->settings.not_acquired_status, 0, 255,
              "Exit with status N instead of 110 if the lock is not acquired");
  command->add_option("-c,--command", given->script, "Run LINE with /bin/sh as the COMMAND")->type_name("LINE");
  auto* schedule = command
                       ->add_option("--schedule", given->job.expression,
                                    "Run COMMAND once per firing of the cron expression EXPR, on the first host that "
                                    "gets\nthe lock. If it fails, the next host runs it again. zkr does not wait for "
                                    "the firing:\nstart it from a crontab line with the same EXPR, or use zkr cron")
                       ->type_name("EXPR");
  add_duration(
      *command, "--once-per", &given->job.once_per,
      "Run COMMAND once per PERIOD, on the first host that gets the lock.\nIf it fails, the next host runs it again. "
      "zkr does not schedule the\n"
      "job: start zkr at least once per PERIOD, for example from cron")
      ->type_name("PERIOD")
      ->excludes(schedule);
  add_job_options(*command, given->job);
  add_contender_options(*command, given->settings, given->restart);
  for (const char* one : {"--own-pattern", "--extra-pattern"}) command->get_option(one)->excludes("--permits");
  shared->excludes("--own-pattern");
  add_stop_signal(*command, line.signals);
  add_crash_options(*command, line.with);
  command->footer(lock_footer);
  line.on(command, [&line, given] {
    auto& settings = given->settings;
    settings.command = line.command;
    drop_unfit_defaults(*given, line);
    if (const auto problem = find_lock_usage_error(*given); !problem.empty())
      return exit_with(exit_status::usage, "lock: {}", problem);
    if (!given->script.empty()) settings.command = {"/bin/sh", "-c", given->script};
    set_default_id(settings.id);
    if (given->permits > 1 && line.is_typed("--exclusive")) {
      return exit_with(exit_status::usage,
                       "lock: --exclusive allows one holder, but --permits allows {}; give only one", given->permits);
    }
    if (given->permits > 0) line.warn_of_no_effect({"--exclusive"}, "with --permits");
    resolve_wait_limit(*given, line);
    if (const auto set = set_waiting(*given, line.with); !set) {
      return exit_with(exit_status::usage, "lock: {}: {}", given->job.once_per ? "--once-per" : "--schedule",
                       printable(set.error().detail()));
    }
    if (!given->restart) settings.when_lost = after_loss_action::exit;
    settings.awaits_work = true;
    settings.lends_terminal = !given->is_job();
    return run_holder(line.with, settings, line.signals);
  });
}

}  // namespace zkr::cli
