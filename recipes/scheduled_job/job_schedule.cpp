#include "zkrecipes/recipes/job_schedule.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <vector>

#include "core/ascii.hpp"
#include "core/duration_text.hpp"
#include "recipes/common/integer_in.hpp"
#include "recipes/scheduled_job/time_zone.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::recipes {

/// The five time fields of a crontab line, with the meaning that Debian's cron gives them.
class cron_fields {
 public:
  /// @par Errors  invalid_argument, whose detail names the field and the value.
  [[nodiscard]] static result<cron_fields> parse(std::string_view expression);

  enum class direction { later = 1, earlier = -1 };
  /// Returns the firing nearest to `instant` in one direction, which may be `instant` itself. Both are in seconds.
  [[nodiscard]] std::optional<std::int64_t> nearest(const time_zone& zone, std::int64_t instant, direction way) const;

 private:
  /// The values of a field, one bit each.
  struct field {
    std::uint64_t values = 0;
    bool star = false;  ///< The field starts with `*`. Cron checks only that character, so `*/2` counts too.

    [[nodiscard]] bool has(std::int64_t value) const noexcept { return (values >> value & 1U) != 0; }
  };

  [[nodiscard]] bool matches_day(std::int64_t day) const;

  field minutes_, hours_, days_, months_, weekdays_;
};

namespace {

constexpr std::int64_t seconds_per_day = 86'400;
/// Cron treats a change of three hours or more as a clock correction, not as daylight saving time.
constexpr std::int64_t longest_clock_change = std::int64_t{3} * 3'600;
/// The search for a firing ends after 41 years. In that time, even 29 February falls on every day of the week.
constexpr std::int64_t longest_search = std::int64_t{41} * 366 * seconds_per_day;

struct cron_field_kind {
  std::string_view name;
  int least;
  int most;
  std::string_view names = {};  ///< Three letters for each value from `least` on.
};
constexpr std::array<cron_field_kind, 5> cron_field_kinds{{{"minute", 0, 59},
                                                           {"hour", 0, 23},
                                                           {"day of month", 1, 31},
                                                           {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                                                           {"day of week", 0, 7, "sunmontuewedthufrisat"}}};

constexpr std::array<std::pair<std::string_view, std::string_view>, 7> cron_shorthands{{{"@yearly", "0 0 1 1 *"},
                                                                                        {"@annually", "0 0 1 1 *"},
                                                                                        {"@monthly", "0 0 1 * *"},
                                                                                        {"@weekly", "0 0 * * 0"},
                                                                                        {"@daily", "0 0 * * *"},
                                                                                        {"@midnight", "0 0 * * *"},
                                                                                        {"@hourly", "0 * * * *"}}};

std::optional<int> cron_value(std::string_view text, const cron_field_kind& kind) {
  const auto same_letter = [](char given, char lower) { return (given | 0x20) == lower; };
  for (std::size_t at = 0; at < kind.names.size(); at += 3) {
    const auto name = kind.names.substr(at, 3);
    if (std::equal(text.begin(), text.end(), name.begin(), name.end(), same_letter)) {
      return kind.least + static_cast<int>(at / 3);
    }
  }
  const auto number = integer_in<int>(text);
  return number && *number >= kind.least && *number <= kind.most ? number : std::nullopt;
}

/// Parses one element of a comma-separated field: `*`, `*/STEP`, `N`, `N-M` or `N-M/STEP`.
result<std::uint64_t> cron_range(std::string_view text, const cron_field_kind& kind) {
  const auto invalid = [&](std::string_view advice) {
    return error::with_detail(errc::invalid_argument, fmt::format("invalid {} '{}'; {}", kind.name, text, advice));
  };
  const auto stepped = zkr::detail::split(text, "/");
  const auto ends = zkr::detail::split(stepped.front(), "-");
  const bool all = stepped.front() == "*";
  const auto first = all ? kind.least : cron_value(ends.front(), kind);
  const auto last = all ? kind.most : cron_value(ends.back(), kind);
  if (!first || !last || ends.size() > 2) {
    return invalid(fmt::format("use numbers from {} to {}{}", kind.least, kind.most,
                               kind.names.empty() ? "" : ", or the first three letters of a name"));
  }
  if (*first > *last && *last == 0 && kind.most == 7)
    return invalid("a range must not run backwards; write Sunday as 7");
  if (*first > *last) return invalid("a range must not run backwards, so split it in two");
  const int step = stepped.size() == 1 ? 1 : integer_in<int>(stepped.back()).value_or(0);
  if (step < 1 || stepped.size() > 2) return invalid("the step must be a positive number");
  if (stepped.size() == 2 && !all && ends.size() == 1) return invalid("a step must follow * or a range");
  std::uint64_t values = 0;
  for (std::int64_t value = *first; value <= *last; value += step) values |= std::uint64_t{1} << value;
  return values;
}

std::int64_t round_down(std::int64_t value, std::int64_t unit) { return value - (value % unit + unit) % unit; }

/// The instants at which a matching local time fires. A job with a fixed time fires once whatever the clock does. Any
/// other job follows the clock, so it fires twice in a repeated hour and not at all in a skipped one.
std::vector<std::int64_t> cron_instants(const local_reading& reading, bool fixed_time) {
  const bool compensates = fixed_time && std::abs(reading.before - reading.after) < longest_clock_change;
  if (reading.is == local_reading::kind::unique) return {reading.before};
  if (reading.is == local_reading::kind::skipped) {
    return compensates ? std::vector{reading.transition} : std::vector<std::int64_t>();
  }
  return compensates ? std::vector{reading.before} : std::vector{reading.before, reading.after};
}

}  // namespace

result<cron_fields> cron_fields::parse(std::string_view expression) {
  auto words = zkr::detail::split(expression, " \t");
  std::erase(words, std::string_view());
  for (const auto& [name, meaning] : cron_shorthands) {
    if (words.size() == 1 && words.front() == name) return parse(meaning);
  }
  if (words.size() != cron_field_kinds.size()) {
    return error::with_detail(
        errc::invalid_argument,
        fmt::format("'{}' is not a cron expression; give five fields (minute, hour, day of month, "
                    "month, day of week), or @hourly, @daily, @weekly, @monthly or @yearly",
                    expression));
  }
  cron_fields parsed;
  const std::array fields{&parsed.minutes_, &parsed.hours_, &parsed.days_, &parsed.months_, &parsed.weekdays_};
  for (std::size_t i = 0; i < fields.size(); ++i) {
    fields[i]->star = words[i].starts_with('*');
    for (const auto element : zkr::detail::split(words[i], ",")) {
      const auto values = cron_range(element, cron_field_kinds[i]);
      if (!values.has_value()) return values.error();
      fields[i]->values |= *values;
    }
  }
  if (parsed.weekdays_.has(7)) parsed.weekdays_.values |= 1U;
  return parsed;
}

bool cron_fields::matches_day(std::int64_t day) const {
  const std::chrono::sys_days since_epoch{std::chrono::days(day)};
  const std::chrono::year_month_day date(since_epoch);
  if (!months_.has(static_cast<unsigned>(date.month()))) return false;
  const bool by_date = days_.has(static_cast<unsigned>(date.day()));
  const bool by_weekday = weekdays_.has(std::chrono::weekday(since_epoch).c_encoding());
  return days_.star || weekdays_.star ? by_date && by_weekday : by_date || by_weekday;
}

// Around a clock change, a later local time can be an earlier instant. The search over local times therefore starts three
// hours early, and continues past the first match.
std::optional<std::int64_t> cron_fields::nearest(const time_zone& zone, std::int64_t instant, direction way) const {
  const auto sign = static_cast<std::int64_t>(way);
  const std::int64_t start = round_down(zone.local_time(instant), 60) - sign * longest_clock_change;
  std::int64_t end = start + sign * longest_search;
  std::optional<std::int64_t> best;
  for (std::int64_t local = start; sign * (end - local) > 0; local += sign * 60) {
    const std::int64_t midnight = round_down(local, seconds_per_day);
    if (!matches_day(midnight / seconds_per_day)) {
      local = sign > 0 ? midnight + seconds_per_day - 60 : midnight;
    } else if (!hours_.has((local - midnight) / 3'600)) {
      local = round_down(local, 3'600) + (sign > 0 ? 3'600 - 60 : 0);
    } else if (minutes_.has((local - midnight) / 60 % 60)) {
      for (const auto firing : cron_instants(zone.read(local), !minutes_.star && !hours_.star)) {
        if (sign * (firing - instant) < 0 || (best && sign * (firing - *best) >= 0)) continue;
        best = firing;
        end = local + sign * longest_clock_change;
      }
    }
  }
  return best;
}

}  // namespace zkr::recipes

namespace zkr {

/// Either `fields` and `zone` are set, or `period`.
struct job_schedule::rules {
  std::string text;
  recipes::cron_fields fields = {};
  std::shared_ptr<const recipes::time_zone> zone = nullptr;
  std::chrono::milliseconds period = {};
  bool approximate = false;

  [[nodiscard]] std::optional<job_time> nearest(job_time time, recipes::cron_fields::direction way) const {
    if (std::chrono::abs(time.time_since_epoch()) > std::chrono::years(10'000)) return std::nullopt;
    const bool later = way == recipes::cron_fields::direction::later;
    if (!zone) return time - (time.time_since_epoch() % period + period) % period + (later ? period : period.zero());
    const auto second = std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
    const auto found = fields.nearest(*zone, second + (later ? 1 : 0), way);
    return found ? std::optional(job_time(std::chrono::seconds(*found))) : std::nullopt;
  }
};

namespace {

constexpr std::string_view zone_prefix = "CRON_TZ=";
constexpr std::string_view every_prefix = "@every ";
constexpr std::string_view once_per_prefix = "@once-per ";
/// Limits the length of a cron expression, because each entry of the job's history stores the expression.
constexpr std::size_t longest_expression = 1024;
/// Every zone differs from UTC by a multiple of this, so a period that divides it has the same firings in all zones.
constexpr duration zone_offset_unit = std::chrono::minutes(15);

error invalid_schedule(std::string why) { return error(errc::invalid_argument, "job_schedule", {}, std::move(why)); }

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

/// Whether `name` is safe to look up in the time zone database. The name may come from a znode, so it must not be a path that
/// leaves the database, or "localtime", whose meaning depends on the host.
bool is_zone_name(std::string_view name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '/' && c <= '9') || c == '_' || c == '+' ||
           c == '-';
  };
  return !name.empty() && name.size() <= 100 && name.front() != '/' && name != "localtime" &&
         std::all_of(name.begin(), name.end(), is_plain);
}

result<std::shared_ptr<const recipes::time_zone>> find_zone(std::string_view name) {
  if (name == "UTC") return std::make_shared<const recipes::time_zone>();
  auto loaded = is_zone_name(name) ? recipes::load_time_zone(std::string(name)) : recipes::loaded_zone();
  if (loaded.zone) return std::move(loaded.zone);
  if (!loaded.problem.empty()) return error(errc::unsupported, "job_schedule", {}, std::move(loaded.problem));
  return invalid_schedule(
      fmt::format("unknown time zone '{}'; use a name such as Europe/Berlin, and check that tzdata is installed; old "
                  "names may need tzdata-legacy",
                  name));
}

}  // namespace

result<job_schedule> job_schedule::cron(std::string_view expression, std::string_view zone) {
  expression = without_spaces(expression);
  if (expression.size() > longest_expression) {
    return invalid_schedule(
        fmt::format("the expression has {} bytes; use at most {}", expression.size(), longest_expression));
  }
  if (expression.starts_with(zone_prefix)) {
    const auto end = std::min(expression.find_first_of(" \t"), expression.size());
    zone = expression.substr(zone_prefix.size(), end - zone_prefix.size());
    expression = without_spaces(expression.substr(end));
  }
  if (zone == "Etc/UTC") zone = "UTC";
  const auto fields = recipes::cron_fields::parse(expression);
  if (!fields) return invalid_schedule(fields.error().detail());
  auto found = find_zone(zone);
  if (!found.has_value()) return std::move(found).error();
  job_schedule made(std::make_shared<const rules>(
      rules{.text = fmt::format("{}{} {}", zone_prefix, zone, expression), .fields = *fields, .zone = *found}));
  if (made.next_after(job_time())) return made;
  return invalid_schedule(fmt::format("'{}' never fires; check the day of month and the month", expression));
}

result<job_schedule> job_schedule::periodic(duration period, bool approximate) {
  const auto whole = std::chrono::floor<std::chrono::milliseconds>(period);
  if (period < std::chrono::seconds(1) || whole != period) {
    return invalid_schedule(fmt::format("the period must be a second or longer, in whole milliseconds, but is {}",
                                        detail::format_duration(period)));
  }
  auto text = std::string(approximate ? once_per_prefix : every_prefix) + detail::format_duration(period);
  return job_schedule(
      std::make_shared<const rules>(rules{.text = std::move(text), .period = whole, .approximate = approximate}));
}

result<job_schedule> job_schedule::every(duration period) { return periodic(period, false); }

result<job_schedule> job_schedule::once_per(duration period) { return periodic(period, true); }

result<job_schedule> job_schedule::parse(std::string_view text, std::string_view zone) {
  text = without_spaces(text);
  for (const auto prefix : {every_prefix, once_per_prefix}) {
    if (!text.starts_with(prefix)) continue;
    const auto period = detail::parse_duration(without_spaces(text.substr(prefix.size())));
    if (!period) {
      return invalid_schedule(fmt::format("invalid period in '{}'; use an integer with a unit, such as 90s", text));
    }
    auto schedule = periodic(*period, prefix == once_per_prefix);
    if (!schedule || zone == "UTC" || zone == "Etc/UTC") return schedule;
    if (zone_offset_unit % *period != duration::zero()) {
      return invalid_schedule(
          fmt::format("'{}' is counted from midnight UTC and cannot follow the time zone {}; use a cron expression, or "
                      "name no zone",
                      text, zone));
    }
    if (auto found = find_zone(zone); !found.has_value()) return std::move(found).error();
    return schedule;
  }
  return cron(text, zone);
}

std::optional<job_time> job_schedule::next_after(job_time time) const {
  return rules_ ? rules_->nearest(time, recipes::cron_fields::direction::later) : std::nullopt;
}

std::optional<job_time> job_schedule::latest_at(job_time time) const {
  return rules_ ? rules_->nearest(time, recipes::cron_fields::direction::earlier) : std::nullopt;
}

std::optional<std::chrono::milliseconds> job_schedule::approximate_period() const noexcept {
  return rules_ && rules_->approximate ? std::optional(rules_->period) : std::nullopt;
}

std::string job_schedule::text() const { return rules_ ? rules_->text : std::string(); }

}  // namespace zkr
