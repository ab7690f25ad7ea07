#include "recipes/scheduled_job/host_zone.hpp"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "recipes/scheduled_job/firings.hpp"
#include "recipes/scheduled_job/zone_file.hpp"

namespace zkr::recipes {
namespace {

error unusable_zone(std::string why) { return error::with_detail(errc::invalid_argument, std::move(why)); }

std::string zone_name_in(const std::string& path) {
  constexpr std::string_view database = "zoneinfo/";
  const auto at = path.rfind(database);
  return at == std::string::npos ? std::string() : path.substr(at + database.size());
}

/// Returns `name` if the file at `path` has the rules of the zone `name`, and otherwise an error. The two can differ, because
/// a bind mount or a copy can replace the file's content while a symbolic link still shows the old name.
result<std::string> checked_zone_name(const std::string& path, const std::string& name) {
  const auto used = read_zone_file(path);
  if (!used.problem.empty()) return unusable_zone(used.problem);
  const bool is_utc = !used.exists || (used.rule && used.rule->is_utc());  // as for the C library
  if (name.empty() || name == "UTC" || name == "Etc/UTC") {
    if (is_utc) return std::string("UTC");
    return unusable_zone(name.empty() ? path + " is a copy of a zone whose name is unknown"
                                      : fmt::format("{} is named {}, but has the rules of another zone", path, name));
  }
  const auto named = read_zone_file(zone_file_path(name));
  if (!used.rule || !named.rule || *used.rule == *named.rule) return name;
  return unusable_zone(fmt::format("{} is named {}, but has the rules of another zone", path, name));
}

/// @param set  The value of `TZ`, or null.
result<std::string> selected_zone(const char* set, const std::string& etc) {
  const auto local = etc + "/localtime";
  const std::string path = set == nullptr ? local : std::string(set + (*set == ':' ? 1 : 0));
  if (path.empty()) return std::string("UTC");
  if (!path.starts_with('/')) return path;
  std::error_code none;
  auto name = zone_name_in(path);
  if (name.empty()) name = zone_name_in(std::filesystem::read_symlink(path, none).string());
  if (name.empty() && path == local) std::ifstream(etc + "/timezone") >> name;
  if (path != local && !std::filesystem::is_regular_file(path, none)) return unusable_zone(path + " is not a file");
  return checked_zone_name(path, name);
}

}  // namespace

result<std::string> host_time_zone(const std::string& etc) { return selected_zone(std::getenv("TZ"), etc); }

result<job_schedule> parse_local_schedule(std::string_view text, const std::string& zone) {
  constexpr std::string_view prefix = "CRON_TZ=";
  const bool names_zone = text.find(prefix) != std::string_view::npos;
  auto schedule = job_schedule::parse(text, zone.empty() ? "UTC" : zone);
  if (!schedule || !schedule->text().starts_with(prefix)) return schedule;
  if (names_zone) {
    const auto named = text.substr(text.find(prefix) + prefix.size());
    if (zone.empty() || named.substr(0, named.find_first_of(" \t")) == zone) return schedule;
    return unusable_zone("CRON_TZ and --time-zone name different zones; give only one");
  }
  if (!zone.empty()) return schedule;
  const auto own = host_time_zone();
  schedule = own.has_value() ? job_schedule::parse(text, *own) : result<job_schedule>(own.error());
  if (schedule) return schedule;
  return error::with_detail(schedule.error().code(),
                            "this host's time zone, from TZ or /etc/localtime, cannot be used, so add --time-zone: " +
                                schedule.error().detail());
}

result<void> check_zones_of_cron(const job_schedule& schedule, job_time now, const std::string& etc) {
  const std::string own(zone_of_schedule(schedule.text()));
  if (own.empty()) return {};
  const auto check = [&](std::string_view source, const result<std::string>& zone) -> result<void> {
    if (zone.has_value() && is_same_in_zone(schedule, *zone, now)) return {};
    return unusable_zone(fmt::format(
        "{} is {}, but {} {}, and crons differ in which zone they obey; add --time-zone with the zone in which your "
        "scheduler starts this command",
        std::getenv("TZ") != nullptr ? "TZ" : "the system's time zone", own, source,
        zone.has_value() ? "is " + *zone : "cannot be used (" + zone.error().detail() + ")"));
  };
  if (const char* const set = std::getenv("CRON_TZ"); set != nullptr && *set != '\0') {
    if (auto checked = check("CRON_TZ", selected_zone(set, etc)); !checked) return checked;
  }
  return check("the system's time zone", selected_zone(nullptr, etc));
}

}  // namespace zkr::recipes
