#include "recipes/scheduled_job/job_clocks.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace zkr::recipes {
namespace {

/// If the server's clock is this close to confirmed_time(), some host's clock has just agreed with it, so it is trusted.
constexpr std::chrono::milliseconds recently_confirmed = std::chrono::minutes(1);

clock_verdict blame_clock(wrong_clock wrong, const job_clocks& shown, std::string_view evidence) {
  const bool of_host = wrong == wrong_clock::host;
  const std::string_view host = "this host's clock";
  const std::string_view server = "the ZooKeeper leader's clock";
  return {wrong, fmt::format("{0} is wrong: it shows {1}, but {2} shows {3}, and {4}; the job follows {2} until you "
                             "correct that",
                             of_host ? host : server, job_time_text(of_host ? shown.host : shown.server),
                             of_host ? server : host, job_time_text(of_host ? shown.server : shown.host), evidence)};
}

/// Decides which of two disagreeing clocks is wrong. The strongest evidence is checked first.
clock_verdict find_wrong_clock(const job_clocks& shown, job_time confirmed, bool is_known_error,
                               std::chrono::milliseconds limit) {
  const bool host_is_behind = confirmed - shown.host > limit;
  const bool server_is_behind = confirmed - shown.server - shown.round_trip > limit;
  if (host_is_behind != server_is_behind) {
    return blame_clock(host_is_behind ? wrong_clock::host : wrong_clock::server, shown,
                       "the job's history goes up to " + job_time_text(confirmed));
  }
  if (shown.jumped != wrong_clock::none) return blame_clock(shown.jumped, shown, "only the former has jumped");
  if (is_known_error) return blame_clock(wrong_clock::server, shown, "a host has already found that error");
  if (std::chrono::abs(shown.server - confirmed) <= std::min(limit, recently_confirmed)) {
    return blame_clock(wrong_clock::host, shown, "a host has just agreed with the latter");
  }
  return {
      wrong_clock::either,
      fmt::format("this host's clock shows {} and the ZooKeeper leader's shows {}, and nothing shows which is wrong, "
                  "so the job follows the leader's; check both",
                  job_time_text(shown.host), job_time_text(shown.server))};
}

}  // namespace

std::chrono::milliseconds largest_skew_of(const scheduled_job_options& options) {
  return std::chrono::ceil<std::chrono::milliseconds>(options.max_clock_skew.value_or(job_clock_tolerance));
}

wrong_clock which_has_jumped(const job_clocks& before, const job_clocks& after, duration elapsed,
                             std::chrono::milliseconds limit) {
  const auto passed = std::chrono::floor<std::chrono::milliseconds>(elapsed);
  // Allow the server's clock 0.1% of drift. The host's wall clock and monotonic clock drift together, so their drift would
  // otherwise look like a jump of the server's clock.
  const auto doubt = passed / 1000 + before.round_trip + after.round_trip;
  const bool host = std::chrono::abs(after.host - before.host - passed) > limit;
  const bool server = std::chrono::abs(after.server - before.server - passed) > limit + doubt;
  if (host == server) return wrong_clock::none;
  return host ? wrong_clock::host : wrong_clock::server;
}

job_time confirmed_time(const job_history& history) {
  if (history.confirmed) return *history.confirmed;
  const auto& all = history.records;  // A history from an earlier release has no `confirmed`.
  const auto newest = std::find_if(all.begin(), all.end(), [](const job_record& one) { return !one.misdated; });
  return newest == all.end() ? job_time() : newest->started;
}

clock_verdict judge_clocks(const job_clocks& shown, job_history& history, std::chrono::milliseconds limit) {
  const auto ahead = shown.server - shown.host;
  auto& noted = history.server_ahead;
  const bool is_known_error = noted && std::chrono::abs(ahead - *noted) < std::min(limit, std::chrono::abs(ahead));
  if (std::max(ahead, -ahead - shown.round_trip) <= limit) {
    // Keep `server_ahead` while the server's clock is still off by that amount. Another host may have a smaller `limit`.
    if (!is_known_error) noted.reset();
    return {};
  }
  auto verdict = find_wrong_clock(shown, confirmed_time(history), is_known_error, limit);
  if (verdict.wrong == wrong_clock::server && !is_known_error && !history.records.empty()) noted = ahead;
  return verdict;
}

}  // namespace zkr::recipes
