#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/crash_options.hpp"
#include "cli/run/job_arguments.hpp"

namespace zkr::cli {
namespace {

constexpr const char* cron_footer =
    R"(Start the same command line on several hosts. At each firing of SCHEDULE, one of them runs COMMAND
under the lock PATH. A run that fails, or whose host fails, is repeated if --attempts allows it.
`zkr history PATH` lists the runs, and `zkr check --job PATH` alerts if the job is overdue or failing.

If background processes of COMMAND outlast it by one period, zkr terminates them, and the run fails.

SCHEDULE is one argument: the five time fields of a crontab line, a shorthand such as @daily, or
"@every DURATION". COMMAND's environment contains the variables of zkr lock, ZKR_ATTEMPT, and the
instant of the firing as ZKR_SCHEDULED (in UTC) and ZKR_SCHEDULED_MS (since 1970).

zkr keeps running until it gets SIGTERM or SIGINT. It then forwards the signal to COMMAND, if that
is running, and exits with status 0. If Ctrl-C kills COMMAND, zkr ends by SIGINT too (status 130).
If COMMAND fails while this host has a fault, such as a closed standard output, zkr exits with
status 1, or with 126 or 127 if COMMAND cannot be started. Without --time-zone, zkr also exits with
status 1 if this host's zone gives other firings than the zone that the job last used.

Examples:
  zkr cron /jobs/backup '30 2 * * *' --time-zone Europe/Berlin -- backup --all
  zkr cron /jobs/report '0 9 * * mon-fri' --missed skip --time-limit 10m -- report
  zkr cron /jobs/poll '@every 30s' --attempts 1 -- poll)";

}  // namespace

void add_cron_command(CLI::App& app, command_line& line) {
  struct arguments {
    holder_settings settings;
    job_arguments job;
  };
  auto* command = app.add_subcommand("cron", "Run a command on a schedule, on one of several hosts");
  const auto given = std::make_shared<arguments>();
  add_path(*command, given->settings.path)->description("Path of the job's lock");
  command->add_option("SCHEDULE", given->job.expression, "When to run COMMAND, such as '30 2 * * *'")->required();
  add_job_options(*command, given->job);
  add_holder_options(*command, given->settings);
  add_stop_signal(*command, line.signals);
  add_crash_options(*command, line.with);
  command->footer(cron_footer);
  line.on(command, [&line, given] {
    const auto reject = [](std::string_view problem) {
      return exit_with(exit_status::usage, "cron: {}", printable(problem));
    };
    auto& settings = given->settings;
    settings.command = line.command;
    if (settings.path == "/") return reject("PATH: the root cannot be a job; name a znode below it");
    if (settings.command.empty()) return reject("no COMMAND was given; use zkr cron PATH SCHEDULE -- COMMAND");
    set_default_id(settings.id);
    settings.is_work = true;
    settings.not_acquired_status = exit_status::ok;
    if (const auto set = set_job(settings, given->job, recipes::job_wait::for_firing); !set) {
      return reject(set.error().detail());
    }
    return run_holder(line.with, settings, line.signals);
  });
}

}  // namespace zkr::cli
