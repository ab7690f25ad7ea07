#pragma once

#include <cstdint>
#include <memory>
#include <string>

// All that a schedule needs from a time zone library. Local times are counted in seconds as if they were UTC.
namespace zkr::recipes {

/// The instants that a local time stands for, in seconds since the Unix epoch.
struct local_reading {
  enum class kind { unique, skipped, repeated };
  kind is = kind::unique;
  std::int64_t before = 0;      ///< The instant according to the UTC offset before the clock change.
  std::int64_t transition = 0;  ///< The instant of the clock change.
  std::int64_t after = 0;       ///< The instant according to the UTC offset after the clock change.
};

/// The rules of a time zone. This base class is UTC.
class time_zone {
 public:
  time_zone() = default;
  time_zone(const time_zone&) = delete;
  time_zone& operator=(const time_zone&) = delete;
  virtual ~time_zone() = default;

  [[nodiscard]] virtual std::int64_t local_time(std::int64_t instant) const { return instant; }
  [[nodiscard]] virtual local_reading read(std::int64_t local) const {
    return {local_reading::kind::unique, local, local, local};
  }
};

struct loaded_zone {
  std::shared_ptr<const time_zone> zone = nullptr;  ///< Null if the zone is unknown, or if there is a `problem`.
  std::string problem = {};                         ///< Why this zone, or any zone, cannot be loaded.
};

/// Loads a zone from the system's database. `zkr` replaces this function with a stub that loads it from a module.
[[nodiscard]] loaded_zone load_time_zone(const std::string& name);

}  // namespace zkr::recipes
