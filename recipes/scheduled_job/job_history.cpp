#include "recipes/scheduled_job/job_history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <nlohmann/json.hpp>

#include "core/duration_text.hpp"

namespace zkr {
namespace {

constexpr std::array<std::string_view, 7> job_outcome_names{"running",     "succeeded", "failed",    "timed_out",
                                                            "interrupted", "missed",    "registered"};
constexpr std::array<std::string_view, 4> job_action_names{"none", "pause", "resume", "retry"};

}  // namespace

std::string_view to_string(job_outcome outcome) noexcept {
  const auto index = static_cast<std::size_t>(outcome);
  return index < job_outcome_names.size() ? job_outcome_names[index] : "unknown";
}

std::string_view to_string(job_action action) noexcept {
  const auto index = static_cast<std::size_t>(action);
  return index < job_action_names.size() ? job_action_names[index] : "unknown";
}

namespace recipes {
namespace {

constexpr std::size_t most_firing_ranges = 16;

/// The default bound keeps sums and differences of times from overflowing.
bool is_job_number(const nlohmann::json& value, double bound = 1e18) {
  return value.is_number_integer() && std::abs(value.get<double>()) <= bound;
}

std::optional<std::int64_t> job_number(const nlohmann::json& entry, const char* name, double bound = 1e18) {
  const auto found = entry.find(name);
  return found != entry.end() && is_job_number(*found, bound) ? std::optional(found->get<std::int64_t>())
                                                              : std::nullopt;
}

bool job_flag(const nlohmann::json& entry, const char* name) {
  const auto found = entry.find(name);
  return found != entry.end() && found->is_boolean() && found->get<bool>();
}

std::optional<job_time> job_instant(const nlohmann::json& entry, const char* name) {
  const auto number = job_number(entry, name);
  return number ? std::optional(job_time(std::chrono::milliseconds(*number))) : std::nullopt;
}

std::optional<std::string> job_string(const nlohmann::json& entry, const char* name) {
  const auto found = entry.find(name);
  return found != entry.end() && found->is_string() ? std::optional(found->get<std::string>()) : std::nullopt;
}

/// Returns the outcome of a stored entry. `status` decides, and `name` only tells apart outcomes that share a status.
job_outcome job_outcome_of(int status, const std::string& name) {
  switch (status) {
    case 0: return job_outcome::succeeded;
    case job_status::missed: return job_outcome::missed;
    case job_status::registered: return job_outcome::registered;
    case job_status::unfinished: return name == "running" ? job_outcome::running : job_outcome::interrupted;
    default: return name == "timed_out" ? job_outcome::timed_out : job_outcome::failed;
  }
}

std::optional<job_record> parse_job_record(const nlohmann::json& entry) {
  const auto id = job_string(entry, "id");
  const auto scheduled = job_instant(entry, "scheduled_ms");
  const auto started = job_instant(entry, "started_ms");
  const auto took = job_number(entry, "took_ms");
  const auto status = job_number(entry, "status", std::numeric_limits<int>::max());
  if (!id || !scheduled || !started || !took || !status) return std::nullopt;
  const auto outcome = job_outcome_of(static_cast<int>(*status), job_string(entry, "outcome").value_or(""));
  const auto* const named =
      std::find(job_action_names.begin(), job_action_names.end(), job_string(entry, "action").value_or(""));
  const auto action =
      named == job_action_names.end() ? job_action::none : static_cast<job_action>(named - job_action_names.begin());
  const bool has_result =
      outcome == job_outcome::succeeded || outcome == job_outcome::failed || outcome == job_outcome::timed_out;
  return job_record{.id = *id,
                    .outcome = outcome,
                    .scheduled = *scheduled,
                    .first_missed = outcome == job_outcome::missed || action == job_action::retry
                                        ? job_instant(entry, "first_missed_ms").value_or(*scheduled)
                                        : job_time(),
                    .started = *started,
                    .took = std::chrono::milliseconds(*took),
                    .exit_status = has_result ? std::optional(static_cast<int>(*status)) : std::nullopt,
                    .fencing_token = job_number(entry, "fencing_token", 9.2e18).value_or(0),
                    .schedule = job_string(entry, "schedule").value_or(""),
                    .misdated = job_flag(entry, "misdated"),
                    .dated_by_server = job_flag(entry, "dated_by_server"),
                    .given_back = job_flag(entry, "given_back"),
                    .action = action};
}

/// Parses the fields that apply to the whole history, which are stored in its first entry.
void parse_job_notes(const nlohmann::json& entry, job_history& into) {
  into.polled = job_instant(entry, "polled_ms");
  into.confirmed = job_instant(entry, "confirmed_ms");
  if (const auto ahead = job_number(entry, "server_ahead_ms")) into.server_ahead = std::chrono::milliseconds(*ahead);
  const auto ranges = entry.find("succeeded_ms");
  if (ranges == entry.end() || !ranges->is_array()) return;
  const auto instant = [](const nlohmann::json& ms) {
    return job_time(std::chrono::milliseconds(ms.get<std::int64_t>()));
  };
  for (const auto& one : *ranges) {
    const bool is_valid = one.is_array() && one.size() == 2 && is_job_number(one[0]) && is_job_number(one[1]);
    if (is_valid && into.succeeded.size() < most_firing_ranges)
      into.succeeded.push_back({instant(one[0]), instant(one[1])});
  }
}

void write_job_notes(const job_history& history, nlohmann::json& entry) {
  if (history.polled) entry["polled_ms"] = history.polled->time_since_epoch().count();
  if (history.confirmed) entry["confirmed_ms"] = history.confirmed->time_since_epoch().count();
  if (history.server_ahead) entry["server_ahead_ms"] = history.server_ahead->count();
  for (const auto& [first, last] : history.succeeded) {
    entry["succeeded_ms"].push_back(
        nlohmann::json::array({first.time_since_epoch().count(), last.time_since_epoch().count()}));
  }
}

bool covers_firing(const std::vector<firing_range>& ranges, job_time firing) {
  return std::any_of(ranges.begin(), ranges.end(),
                     [&](const auto& one) { return one.first <= firing && firing <= one.last; });
}

/// Adds a successful firing to the ranges. If there are too many ranges, two neighbours are merged. The firings in the gap
/// between them then count as successful and can never run. The function therefore closes the shortest gap that lies before
/// `past`, or the shortest of all gaps if none does.
void keep_success(std::vector<firing_range>& ranges, job_time firing, job_time past) {
  if (covers_firing(ranges, firing)) return;
  const auto later = std::find_if(ranges.begin(), ranges.end(), [&](const auto& one) { return one.first > firing; });
  ranges.insert(later, firing_range{firing, firing});
  if (ranges.size() <= most_firing_ranges) return;
  const auto cost = [past](auto second) {
    return std::pair(second->first > past, second->first - std::prev(second)->last);
  };
  auto cheapest = std::next(ranges.begin());
  for (auto one = cheapest; one != ranges.end(); ++one) {
    if (cost(one) < cost(cheapest)) cheapest = one;
  }
  std::prev(cheapest)->last = cheapest->last;
  ranges.erase(cheapest);
}

}  // namespace

int stored_status(const job_record& record) noexcept {
  if (record.exit_status) return *record.exit_status;
  if (record.outcome == job_outcome::missed) return job_status::missed;
  return record.outcome == job_outcome::registered ? job_status::registered : job_status::unfinished;
}

bool closes_firing(const job_record& record) noexcept { return !record.misdated && !is_unsuccessful_run(record); }

bool is_unsuccessful_run(const job_record& record) noexcept {
  const int status = stored_status(record);
  return status != 0 && status != job_status::missed && status != job_status::registered;
}

bool has_succeeded(const job_history& history, job_time firing) {
  const auto is_its_success = [firing](const job_record& one) {
    return one.exit_status == 0 && one.scheduled == firing;
  };
  return covers_firing(history.succeeded, firing) ||
         std::any_of(history.records.begin(), history.records.end(), is_its_success);
}

void mark_interrupted(job_history& history) {
  for (auto& one : history.records) {
    if (one.outcome == job_outcome::running) one.outcome = job_outcome::interrupted;
  }
}

void add_record(job_history& history, job_record record, job_time past) {
  auto& all = history.records;
  all.insert(all.begin(), std::move(record));
  if (all.size() <= job_records_kept) return;
  const auto last_kept = all.begin() + job_records_kept - 1;
  const auto closing = std::find_if(all.begin(), all.end(), closes_firing);
  if (closing != all.end() && closing > last_kept) std::iter_swap(closing, last_kept);
  for (auto dropped = std::next(last_kept); dropped != all.end(); ++dropped) {
    if (dropped->exit_status == 0) keep_success(history.succeeded, dropped->scheduled, past);
  }
  all.resize(job_records_kept);
}

std::string job_history_path(const std::string& job) { return job + std::string(job_history_suffix); }

result<job_history> parse_job_history(std::string_view text, const std::string& path) {
  const error foreign(
      errc::data_inconsistency, "scheduled_job", path,
      "the znode's data is not a job history; give the job another path, or delete the znode if nothing else uses it");
  const auto all = nlohmann::json::parse(text, nullptr, false);
  if (!all.is_array() || text.find('\0') != std::string_view::npos) return foreign;
  job_history history;
  for (const auto& entry : all) {
    auto record = parse_job_record(entry);
    if (!record) return foreign;
    history.records.push_back(*std::move(record));
  }
  if (!all.empty()) parse_job_notes(all.front(), history);
  return history;
}

std::string job_history_text(const job_history& history) {
  auto all = nlohmann::json::array();
  for (const auto& one : history.records) {
    auto& entry = all.emplace_back();
    entry["id"] = one.id;
    entry["scheduled_ms"] = one.scheduled.time_since_epoch().count();
    entry["started_ms"] = one.started.time_since_epoch().count();
    entry["took_ms"] = one.took.count();
    entry["status"] = stored_status(one);
    entry["outcome"] = std::string(to_string(one.outcome));
    if (one.action != job_action::none) entry["action"] = std::string(to_string(one.action));
    if (one.outcome == job_outcome::missed || one.action == job_action::retry)
      entry["first_missed_ms"] = one.first_missed.time_since_epoch().count();
    if (one.fencing_token != 0) entry["fencing_token"] = one.fencing_token;
    if (!one.schedule.empty()) entry["schedule"] = one.schedule;
    if (one.misdated) entry["misdated"] = true;
    if (one.dated_by_server) entry["dated_by_server"] = true;
    if (one.given_back) entry["given_back"] = true;
    if (all.size() == 1) write_job_notes(history, entry);
  }
  // JSON cannot hold an ID that is not UTF-8, so its invalid bytes are replaced.
  return all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string job_time_text(job_time time) {
  const std::string text = zkr::detail::utc(time.time_since_epoch().count());
  return text.ends_with('Z') ? text.substr(0, text.find('.')) + 'Z' : "an invalid date";
}

}  // namespace recipes
}  // namespace zkr
