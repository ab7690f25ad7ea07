#include "recipes/scheduled_job/time_zone.hpp"

#ifdef ZKRECIPES_HAS_CCTZ
#include <cctz/time_zone.h>

#include <chrono>

namespace zkr::recipes {
namespace {

class database_zone final : public time_zone {
 public:
  explicit database_zone(cctz::time_zone zone) : zone_(zone) {}

  [[nodiscard]] std::int64_t local_time(std::int64_t instant) const override {
    return instant + zone_.lookup(std::chrono::sys_seconds(std::chrono::seconds(instant))).offset;
  }

  [[nodiscard]] local_reading read(std::int64_t local) const override {
    using lookup = cctz::time_zone::civil_lookup;
    const lookup found = zone_.lookup(cctz::civil_second() + local);
    const auto is = found.kind == lookup::UNIQUE    ? local_reading::kind::unique
                    : found.kind == lookup::SKIPPED ? local_reading::kind::skipped
                                                    : local_reading::kind::repeated;
    return {is, found.pre.time_since_epoch().count(), found.trans.time_since_epoch().count(),
            found.post.time_since_epoch().count()};
  }

 private:
  const cctz::time_zone zone_;
};

}  // namespace

loaded_zone load_time_zone(const std::string& name) {
  cctz::time_zone zone;
  if (!cctz::load_time_zone(name, &zone)) return {};
  return {.zone = std::make_shared<database_zone>(zone)};
}

}  // namespace zkr::recipes

#else

zkr::recipes::loaded_zone zkr::recipes::load_time_zone(const std::string& /*name*/) {
  return {.problem = "zkrecipes was built without cctz; use the time zone UTC, or install libcctz-dev and rebuild"};
}

#endif
