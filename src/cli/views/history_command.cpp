#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/views/history_text.hpp"

namespace zkr::cli {
namespace {

int show_history(const connection_settings& settings, const std::string& path, bool as_json) {
  auto with = connect_or_print_error(settings);
  if (!with) return exit_status::failure;
  const auto job = read_job(*with, path);
  if (!job) return print_error(job.error());
  if (as_json) return print_json(runs_json(job->runs));
  if (job->runs.empty()) print_message("history: no run of a job is recorded at {}; check the path", printable(path));
  return print_raw(runs_table(job->runs));
}

}  // namespace

void add_history_command(CLI::App& app, command_line& line) {
  struct arguments {
    std::string path;
    bool json = false;
  };
  auto* command =
      app.add_subcommand("history", "List the past runs of a scheduled job: start, duration, exit status and ID");
  const auto given = std::make_shared<arguments>();
  add_path(*command, given->path)->description("Path of the job's lock, as given to zkr lock or zkr cron");
  command->add_flag("--json", given->json, "Print JSON");
  command->footer("Examples:\n  zkr history /jobs/nightly");
  line.on(command, [&line, given] { return show_history(line.with, given->path, given->json); });
}

}  // namespace zkr::cli
