#include "recipes/scheduled_job/time_zone.hpp"

#ifdef ZKRECIPES_HAS_CCTZ
#include <cctz/time_zone.h>

#include <chrono>
#include <ctime>
#include <limits>

#include "recipes/scheduled_job/zone_file.hpp"

namespace zkr::recipes {
namespace {

/// cctz knows the clock changes that the zone's file lists, and the file's rule gives the later ones.
class database_zone final : public time_zone {
 public:
  database_zone(cctz::time_zone listed, const zone_file& file)
      : listed_(listed), rule_(file.rule), rule_from_(file.rule_from) {}

  [[nodiscard]] std::int64_t local_time(std::int64_t instant) const override { return instant + offset_at(instant); }

  /// Returns the instants of a local time. It assumes that no zone is a day from UTC, or changes its clocks twice in two days.
  [[nodiscard]] local_reading read(std::int64_t local) const override {
    constexpr std::int64_t day = 86'400;
    auto earlier = local - day;
    auto change = local + day;
    const auto before = local - offset_at(earlier);
    const auto after = local - offset_at(change);
    if (before == after) return {local_reading::kind::unique, before, before, before};
    while (change - earlier > 1) {
      const auto middle = earlier + (change - earlier) / 2;
      (local - offset_at(middle) == before ? earlier : change) = middle;
    }
    if (before < change && after >= change) return {local_reading::kind::repeated, before, change, after};
    if (before >= change && after < change) return {local_reading::kind::skipped, before, change, after};
    const auto only = before < change ? before : after;
    return {local_reading::kind::unique, only, only, only};
  }

 private:
  [[nodiscard]] std::int64_t offset_at(std::int64_t instant) const {
    if (rule_ && instant >= rule_from_) return rule_->offset_at(instant);
    return listed_.lookup(std::chrono::sys_seconds(std::chrono::seconds(instant))).offset;
  }

  const cctz::time_zone listed_;
  const std::optional<zone_rule> rule_;
  const std::int64_t rule_from_;
};

}  // namespace

// This symbol is weak because `zkr` has its own definition of the function. The linker may still pull this object file into
// `zkr` for a template instance, and would then report a duplicate symbol.
[[gnu::weak]] loaded_zone load_time_zone(const std::string& name) {
  const auto path = zone_file_path(name);
  auto file = read_zone_file(path);
  if (!file.problem.empty()) return {.problem = file.problem};
  cctz::time_zone listed;
  if (!cctz::load_time_zone(name, &listed)) {
    if (!file.exists) return {};
    // cctz 2.3 rejects a few files in the "slim" format. If the POSIX rule at the file's end is already in effect, that rule
    // alone gives all future firings, so it is used for all times.
    if (!file.rule || file.rule_from > std::time(nullptr)) {
      return {.problem = "cctz cannot read " + path + "; use a time zone database in the fat format"};
    }
    file.rule_from = std::numeric_limits<std::int64_t>::min();
  }
  return {.zone = std::make_shared<database_zone>(listed, file)};
}

}  // namespace zkr::recipes

#else

zkr::recipes::loaded_zone zkr::recipes::load_time_zone(const std::string& /*name*/) {
  return {.problem = "zkrecipes was built without cctz; use the time zone UTC, or install libcctz-dev and rebuild"};
}

#endif
