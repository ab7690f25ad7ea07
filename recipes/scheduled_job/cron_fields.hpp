#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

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

}  // namespace zkr::recipes
