#include <unistd.h>

#include "cli/common/command_line.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/run/holder.hpp"
#include "cli/status/lock_status.hpp"

namespace zkr::cli {
namespace {

class warning_printer final : public observer {
  void on_background_error(const error& problem) override { print_message("warning: {}", printable(problem.detail())); }
};

}  // namespace

void add_job_command(CLI::App& app, command_line& line) {
  auto* job = app.add_subcommand("job", "Pause, resume or retry a scheduled job on all of its hosts");
  job->require_subcommand(1);
  const auto options = std::make_shared<scheduled_job_options>();
  const auto add = [&](const char* name, result<void> (scheduled_job::*request)(call_options), const char* meaning,
                       const char* effect) {
    auto* command = job->add_subcommand(name, meaning);
    add_path(*command, options->path)->description("Path of the job's lock, as given to zkr lock or zkr cron");
    line.on(command, [&line, options, request, effect] {
      line.with.other.observer = std::make_shared<warning_printer>();
      auto with = connect_or_print_error(line.with);
      if (!with) return exit_status::failure;
      set_default_id(options->id);
      const auto stored = (scheduled_job(*with, *options).*request)(operation_wait(*with));
      if (!stored && stored.error().code() == errc::no_node) {
        const auto found = read_lock_status(*with, options->path, operation_wait(*with));
        if (found && found->recipe == "leader_election")
          return print_error(stored.error(), "to pause the failover of an election, use zkr pause and zkr resume");
      }
      if (!stored) return print_error(stored.error());
      // Print only to a terminal, because cron would mail the line. Ignore a failed write, because the request is already
      // stored.
      if (::isatty(STDOUT_FILENO) != 0) (void)print_raw(fmt::format("{} {}\n", options->path, effect));
      return exit_status::ok;
    });
  };
  add("pause", &scheduled_job::pause, "Let a running firing finish, and start no further run", "is paused");
  add("resume", &scheduled_job::resume, "End a pause; the firings during it are skipped", "is not paused any more");
  add("retry", &scheduled_job::retry, "Have the next host run a failed or missed firing once more",
      "has a request to run its last firing again");
  job->footer(R"(These commands do not wait for a run; zkr history shows the request and its result.

Examples:
  zkr job pause /jobs/backup
  zkr job resume /jobs/backup
  zkr job retry /jobs/backup)");
}

}  // namespace zkr::cli
