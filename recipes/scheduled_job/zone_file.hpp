#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Reads the rule at the end of a time zone file (RFC 8536). The rule applies after the last clock change that the file
// lists. A file in the "slim" format needs the rule even for the present, and cctz 2.3 misreads the rule.
namespace zkr::recipes {

/// The meaning of a POSIX time zone string, such as "CET-1CEST,M3.5.0,M10.5.0/3".
class zone_rule {
 public:
  [[nodiscard]] static std::optional<zone_rule> parse(std::string_view text);

  /// Returns the seconds by which local time is ahead of UTC at an instant, in seconds since the Unix epoch.
  [[nodiscard]] std::int64_t offset_at(std::int64_t instant) const;
  [[nodiscard]] bool is_utc() const noexcept { return standard_ == 0 && summer_ == 0; }

  friend bool operator==(const zone_rule&, const zone_rule&) = default;

 private:
  /// When a clock change happens in each year.
  struct change {
    char form = 'M';  ///< 'M' for month, week and day of week; 'J' for a day from 1 to 365; 'N' for one from 0 to 365.
    int month = 1;
    int week = 1;
    int day = 0;
    std::int64_t time = 7'200;

    [[nodiscard]] std::int64_t local_time_in(int year) const;
    friend bool operator==(const change&, const change&) = default;
  };
  class reader;

  std::int64_t standard_ = 0;
  std::int64_t summer_ = 0;
  change begin_;
  change end_;
};

struct zone_file {
  bool exists = false;
  std::string problem = {};            ///< Why a file that exists cannot be used.
  std::optional<zone_rule> rule = {};  ///< Unset if the file has none.
  std::int64_t rule_from = 0;          ///< The instant from which the rule applies.
};

/// The path of a zone in the system's database, which `TZDIR` can move.
[[nodiscard]] std::string zone_file_path(std::string_view name);
[[nodiscard]] zone_file read_zone_file(const std::string& path);

}  // namespace zkr::recipes
