#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/diagnosis.hpp"
#include "cli/inspect/terminal_screen.hpp"
#include "cli/views/overview_text.hpp"
#include "zkrecipes/path.hpp"

// `zkr overview`: what runs on an ensemble, and whether it is healthy.
namespace zkr::cli {
namespace {

constexpr const char* overview_footer =
    R"(Finds every lock, election, scheduled job, work queue, partition group, service, registry and
configuration at and below PATH. It prints one line for each, problems first, and then explains each
problem and warning. It only reads, and it visits every znode below PATH.

A lock, an election or a service that no process uses leaves at most empty parent znodes, so it
is not listed. Name those that must be in use with --expect.

The exit status is 1 if it found a problem or no server answered, 3 if it found no problem but could
not read everything, and 0 otherwise. Warnings do not change the exit status. With --prometheus, it
is 0 if the metrics were printed. To end --watch, press q or Ctrl-C; the exit status is then 0.

Examples:
  zkr overview
  zkr overview /jobs --watch
  zkr overview --expect /db/primary --expect /brokers/ids=3
  zkr overview --prometheus > recipes.prom)";

struct overview_request {
  std::string path = "/";
  bool json = false;
  bool prometheus = false;
  bool watch = false;
  std::map<std::string, std::size_t> expected;  ///< The least number of members, by path.

  /// Returns what is wrong with `text`, if anything.
  std::string expect(std::string text) {
    const auto equals = text.rfind('=');
    const auto least = parse_number<std::int64_t>(text.substr(equals + 1));
    if (least) text = text.substr(0, equals);
    if (!check_path(text) || least.value_or(1) < 1)
      return "give PATH, or PATH=N with N of 1 or more; a path starts with / and does not end with one";
    expected[text] = static_cast<std::size_t>(least.value_or(1));
    return {};
  }
  [[nodiscard]] recipe_survey survey(client& with) const {
    auto found = survey_recipes(with, path);
    for (const auto& [recipe, least] : expected) found.expect(with, recipe, least);
    if (path == "/" || !expected.empty() || !found.recipes.empty() || !found.findings.empty()) return found;
    // An empty znode that has had children is probably an election whose candidates have all left.
    if (const auto stat = with.exists(path); stat && stat->num_children == 0 && stat->cversion != 0) {
      found.findings.push_back({recipe_level::problem, "missing", path, "all processes have left",
                                "if this is an election without candidates, start one; to monitor a lock that may be "
                                "idle, give its parent as PATH"});
    } else {
      found.findings.push_back(
          {recipe_level::warning, "unused", path, "no recipe is in use here", "if one should be, start its processes"});
    }
    return found;
  }
};

diagnosis diagnosis_of(const recipe_survey& survey) {
  diagnosis found;
  found.add(survey);
  return found;
}

std::string overview_report(const overview_request& asked, const recipe_survey& survey) {
  const auto now_ms = wall_clock_ms();
  const auto found = diagnosis_of(survey);
  if (asked.json) {
    nlohmann::ordered_json all{{"path", asked.path}, {"time_ms", now_ms}, {"recipes", overview_json(survey, now_ms)}};
    all.update(found.json());
    return json_line(all) + '\n';
  }
  const auto table = overview_table(survey, now_ms);
  return table + (table.empty() ? "" : "\n") + found.text(counted(survey.recipes.size(), "recipe"));
}

int print_overview_metrics(const connection_settings& settings, const overview_request& asked) {
  auto with = connect_or_print_error(settings);
  const recipe_survey unread{.findings = {{recipe_level::unknown, "not_read", asked.path, "no session"}},
                             .is_cut_short = true};
  const auto survey = with ? asked.survey(*with) : unread;
  const auto found = with ? diagnosis_of(survey) : diagnosis();
  for (const auto& one : found.skipped()) print_message("warning: not checked: {}", printable(one));
  const auto metrics = overview_metrics(survey, wall_clock_ms());
  if (metrics.omitted > 0) {
    print_message("warning: the limit of {} series leaves out {}; give a PATH with fewer recipes", most_recipe_series,
                  counted(metrics.omitted, "recipe"));
  }
  return print_raw(metrics.text);
}

/// Repeats the survey on another thread, so that signals and keys work while the servers are slow.
class overview_watch {
 public:
  overview_watch(client& with, const overview_request& asked) : with_(with), asked_(asked) {
    if (!asked.json && terminal_screen::available()) display_.screen.emplace();
  }
  overview_watch(const overview_watch&) = delete;
  overview_watch& operator=(const overview_watch&) = delete;
  ~overview_watch() {
    display_.screen.reset();
    with_.close();  // ends a survey that is in progress
  }

  int run() {
    for (;;) {
      if (const auto now = boot_clock::now(); !survey_.valid() && now >= next_) {
        started_ = now;
        survey_ = std::async(std::launch::async, [this] { return asked_.survey(with_); });
      }
      const auto until = boot_clock::now() + std::chrono::milliseconds(survey_.valid() ? 20 : 200);
      if (const auto end = display_.wait({}, until, [this] { return report_; })) return *end;
      if (!survey_.valid() || survey_.wait_for(duration::zero()) != std::future_status::ready) continue;
      const bool is_first = report_.empty();
      const auto survey = survey_.get();
      // Pause for twice as long as the survey took, so that a large tree does not keep the servers busy.
      const auto now = boot_clock::now();
      next_ = now + std::clamp<duration>(2 * (now - started_), std::chrono::seconds(2), std::chrono::seconds(30));
      report_ = overview_report(asked_, survey);
      if (!asked_.json) report_ = fmt::format("{}Z\n{}", utc(wall_clock_ms()).substr(0, 19), report_);
      const bool is_shown = display_.screen
                                ? display_.screen->show(report_)
                                : print_raw((is_first || asked_.json ? "" : "\n") + report_) == exit_status::ok;
      if (!is_shown) return exit_status::failure;
    }
  }

 private:
  client& with_;
  const overview_request& asked_;
  live_display display_;
  std::future<recipe_survey> survey_;
  time_point started_{};
  time_point next_{};
  std::string report_;
};

int show_overview(const connection_settings& settings, const overview_request& asked) {
  for (const auto& [recipe, least] : asked.expected) {
    if (asked.path != "/" && !(recipe + '/').starts_with(asked.path + '/'))
      return exit_with(exit_status::usage, "overview: --expect {} is not at or below PATH", printable(recipe));
  }
  if (asked.prometheus) return print_overview_metrics(settings, asked);
  auto with = connect_or_print_error(settings);
  if (!with) return exit_status::failure;
  if (asked.watch) return overview_watch(*with, asked).run();
  const auto survey = asked.survey(*with);
  return diagnosis_of(survey).status(print_raw(overview_report(asked, survey)));
}

}  // namespace

void add_overview_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("overview", "List every lock, election, job, queue and group, with its health");
  const auto asked = std::make_shared<overview_request>();
  add_path(*command, asked->path)->required(false)->description("Search at and below this znode (default: /)");
  auto* as_json = command->add_flag("--json", asked->json, "Print JSON; with --watch, one document per line");
  auto* watch = command->add_flag("--watch", asked->watch, "Refresh the overview every few seconds");
  command->add_flag("--prometheus", asked->prometheus, "Print metrics in the Prometheus text format")
      ->excludes(as_json)
      ->excludes(watch);
  command->add_option("--expect")
      ->description(
          "Report a problem unless this recipe has at least N members, candidates\nor workers (default: 1). Repeat the "
          "option for more recipes")
      ->type_name("PATH[=N]")
      ->take_all()
      ->check([asked](const std::string& text) { return asked->expect(text); });
  command->footer(overview_footer);
  line.on(command, [&line, asked] { return show_overview(line.with, *asked); });
}

}  // namespace zkr::cli
