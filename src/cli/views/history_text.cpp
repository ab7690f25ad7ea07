#include "cli/views/history_text.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"

namespace zkr::cli {

std::string runs_table(const job_runs& runs) {
  // The runs of --once-per have no scheduled instant to show.
  const bool has_firings = std::any_of(runs.begin(), runs.end(), [](const job_record& one) {
    return !one.schedule.empty() && !one.schedule.starts_with("@once-per");
  });
  std::vector<std::string_view> titles{"STARTED", ">TOOK", ">STATUS", "ID"};
  if (has_firings) titles.insert(titles.begin(), "SCHEDULED");
  text_table table(titles);
  for (const auto& one : runs) {
    const bool has_status = one.outcome == job_outcome::succeeded || one.outcome == job_outcome::failed;
    const bool has_duration = has_status || one.outcome == job_outcome::running || one.took.count() != 0;
    const bool is_range = one.outcome == job_outcome::missed && one.first_missed != one.scheduled;
    std::vector<std::string> cells{
        utc(epoch_ms(one.started)),
        has_duration ? fmt::format("{:.1f}s", static_cast<double>(one.took.count()) / 1000) : "-",
        has_status ? std::to_string(recipes::stored_status(one))
                   : std::string(one.action == job_action::none ? to_string(one.outcome) : to_string(one.action)),
        fmt::format("{}{}{}", printable(one.id),
                    is_range ? "  (all since " + recipes::job_time_text(one.first_missed) + ")" : "",
                    one.misdated ? "  (dated in the future, ignored)" : "")};
    if (has_firings)
      cells.insert(cells.begin(), one.action == job_action::none ? recipes::job_time_text(one.scheduled) : "-");
    table.add(std::move(cells));
  }
  return table.text();
}

nlohmann::ordered_json run_json(const job_record& run) {
  nlohmann::ordered_json entry{{"id", run.id},
                               {"scheduled_ms", epoch_ms(run.scheduled)},
                               {"started_ms", epoch_ms(run.started)},
                               {"took_ms", run.took.count()},
                               {"status", recipes::stored_status(run)},
                               {"outcome", to_string(run.outcome)},
                               {"fencing_token", run.fencing_token},
                               {"schedule", run.schedule},
                               {"misdated", run.misdated}};
  if (run.outcome == job_outcome::missed) entry["first_missed_ms"] = epoch_ms(run.first_missed);
  if (run.action != job_action::none) entry["action"] = to_string(run.action);
  return entry;
}

nlohmann::ordered_json runs_json(const job_runs& runs) {
  auto all = nlohmann::ordered_json::array();
  for (const auto& one : runs) all.push_back(run_json(one));
  return all;
}

}  // namespace zkr::cli
