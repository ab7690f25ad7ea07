#include "cli/common/job_runs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <limits>
#include <utility>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/files/json_text.hpp"

namespace zkr::cli {
namespace {

constexpr std::size_t runs_kept = 100;

/// JSON cannot hold an ID that is not UTF-8, so its invalid bytes are replaced.
std::string stored_runs(const job_runs& runs) {
  return runs_json(runs).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

std::string runs_path(const std::string& lock) { return lock + "-runs"; }

std::int64_t wall_clock_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

const job_run* last_done(const job_runs& runs) noexcept {
  const auto last = std::find_if(runs.begin(), runs.end(), [](const job_run& one) { return one.status == 0; });
  return last == runs.end() ? nullptr : &*last;
}

std::optional<std::int64_t> next_run(const job_runs& runs, std::int64_t came_ms, std::int64_t period_ms) {
  const auto* const last = last_done(runs);
  if (last == nullptr) return came_ms;
  const auto since = static_cast<double>(came_ms - last->scheduled_ms) / static_cast<double>(period_ms);
  const auto periods = std::floor(since + 0.25);
  if (periods < 1) return std::nullopt;
  // Nobody comes before the schedule, but for his clock: so who comes earlier knows better when that is.
  return std::min(came_ms, last->scheduled_ms + static_cast<std::int64_t>(periods) * period_ms);
}

std::optional<job_runs> parse_runs(std::string_view text) {
  const auto all = parse_json(text);
  if (!all || !all->is_array()) return std::nullopt;
  job_runs runs;
  for (const auto& one : *all) {
    // The bound keeps the arithmetic of next_run from overflowing.
    const auto number = [&one](const char* name, double bound = 1e18) {
      const auto found = one.find(name);
      const bool is_valid = found != one.end() && found->is_number_integer() && std::abs(found->get<double>()) <= bound;
      return is_valid ? std::optional(found->get<std::int64_t>()) : std::nullopt;
    };
    const bool whole = one.is_object() && one.contains("id") && one["id"].is_string() && number("scheduled_ms") &&
                       number("started_ms") && number("took_ms") && number("status", std::numeric_limits<int>::max());
    if (!whole) return std::nullopt;
    runs.push_back({.id = one["id"].get<std::string>(),
                    .scheduled_ms = *number("scheduled_ms"),
                    .started_ms = *number("started_ms"),
                    .took_ms = *number("took_ms"),
                    .status = static_cast<int>(*number("status"))});
  }
  return runs;
}

result<job_runs> read_runs(operations on, const std::string& lock, const call_options& wait) {
  const auto path = runs_path(lock);
  const auto node = on.get(path, {}, wait);
  if (!node && node.error().code() == errc::no_node) return job_runs();
  if (!node) return node.error();
  if (auto runs = parse_runs(node->data)) return *std::move(runs);
  return error(errc::data_inconsistency, "runs", path,
               "the znode's data is not a job history written by zkr lock --once-per");
}

result<void> remember_run(operations on, const std::string& lock, const grant& held, const job_run& run,
                          const acl_list& acl, const call_options& wait) {
  const auto path = runs_path(lock);
  for (;;) {
    auto runs = read_runs(on, lock, wait);
    if (!runs) return runs.error();
    // There already: the answer to its write was lost.
    if (!runs->empty() && stored_runs({runs->front()}) == stored_runs({run})) return {};
    const bool first = runs->empty();
    runs->insert(runs->begin(), run);
    runs->resize(std::min(runs->size(), runs_kept));
    transaction writes;
    writes.only_while(held);
    if (first) {
      writes.create(path, stored_runs(*runs), {.acl = acl});
    } else {
      writes.set(path, stored_runs(*runs));
    }
    const auto written = on.commit(std::move(writes), wait);
    if (written) return {};
    if (written.error().code() != errc::connection_loss || !held.held()) return written.error();
  }
}

std::string runs_table(const job_runs& runs) {
  std::string text = fmt::format("{:<24}  {:>10}  {:>6}  {}\n", "STARTED", "TOOK", "STATUS", "ID");
  for (const auto& one : runs) {
    text += fmt::format("{:<24}  {:>9.1f}s  {:>6}  {}\n", utc(one.started_ms), static_cast<double>(one.took_ms) / 1000,
                        one.status, printable(one.id));
  }
  return text;
}

nlohmann::ordered_json runs_json(const job_runs& runs) {
  auto all = nlohmann::ordered_json::array();
  for (const auto& one : runs) {
    all.push_back({{"id", one.id},
                   {"scheduled_ms", one.scheduled_ms},
                   {"started_ms", one.started_ms},
                   {"took_ms", one.took_ms},
                   {"status", one.status}});
  }
  return all;
}

}  // namespace zkr::cli
