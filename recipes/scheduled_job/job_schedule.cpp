#include "zkrecipes/recipes/job_schedule.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "core/duration_text.hpp"
#include "recipes/scheduled_job/cron_fields.hpp"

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
/// Each entry of the history contains the text.
constexpr std::size_t longest_expression = 1024;
/// Every zone differs from UTC by a multiple of this, so a period that divides it has the same firings in all zones.
constexpr duration zone_offset_unit = std::chrono::minutes(15);

error invalid_schedule(std::string why) { return error(errc::invalid_argument, "job_schedule", {}, std::move(why)); }

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

/// The name may come from a znode, so it must not lead to a file outside of the database, or depend on the host.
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
