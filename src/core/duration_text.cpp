#include "core/duration_text.hpp"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>

namespace zkr::detail {
namespace {

struct unit {
  std::string_view name;
  std::int64_t nanoseconds;
};
// Largest first.
constexpr std::array units{unit{"h", 3'600'000'000'000}, unit{"m", 60'000'000'000}, unit{"s", 1'000'000'000},
                           unit{"ms", 1'000'000},        unit{"us", 1'000},         unit{"ns", 1}};
// Days are parsed but never written, because earlier releases must be able to read the durations that this one writes.
constexpr unit day_unit{"d", 86'400'000'000'000};

}  // namespace

std::optional<duration> parse_duration(std::string_view text) {
  std::int64_t number = 0;
  const auto* end = text.data() + text.size();
  if (text.empty() || text.front() < '0' || text.front() > '9') return std::nullopt;  // from_chars accepts "-1"
  const auto [rest, problem] = std::from_chars(text.data(), end, number);
  if (problem != std::errc()) return std::nullopt;
  const std::string_view name(rest, static_cast<std::size_t>(end - rest));
  std::int64_t length = name == day_unit.name ? day_unit.nanoseconds : 0;
  for (const auto& candidate : units) {
    if (candidate.name == name) length = candidate.nanoseconds;
  }
  std::int64_t product = 0;
  if (length == 0 || __builtin_mul_overflow(number, length, &product)) return std::nullopt;
  return duration(product);
}

std::string format_duration(duration span) {
  const auto count = span.count();
  if (count == 0) return "0s";
  for (const auto& candidate : units) {
    if (count % candidate.nanoseconds == 0) return std::to_string(count / candidate.nanoseconds).append(candidate.name);
  }
  return {};
}

std::string utc(std::int64_t milliseconds) {
  const std::chrono::milliseconds since(milliseconds);
  constexpr std::chrono::years limit(10'000);
  if (since > limit || since < -limit) return fmt::format("{}ms", milliseconds);
  const auto days = std::chrono::floor<std::chrono::days>(since);
  const std::chrono::year_month_day date{std::chrono::sys_days(days)};
  const std::chrono::hh_mm_ss time(since - days);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), time.hours().count(),
                     time.minutes().count(), time.seconds().count(), time.subseconds().count());
}

}  // namespace zkr::detail
