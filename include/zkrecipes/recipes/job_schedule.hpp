#pragma once

/// @file
/// The schedule of a job: a cron expression in a time zone, or a period.
///
/// See docs/recipes/scheduled_job.md.

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/clock.hpp"
#include "zkrecipes/result.hpp"

namespace zkr {

/// An instant on the wall clock, in milliseconds since the Unix epoch.
using job_time = std::chrono::sys_time<std::chrono::milliseconds>;

/// The instants at which a job is due. Each of them is called a *firing*.
///
/// @par Thread safety
/// A schedule is an immutable value that is cheap to copy.
class job_schedule {
 public:
  /// Creates an empty schedule, which never fires. A scheduled_job rejects it.
  job_schedule() noexcept = default;

  /// Parses the five time fields of a crontab line, such as `30 2 * * mon-fri`, or a shorthand such as `@daily`.
  ///
  /// The fields and the handling of daylight saving time follow Debian's cron.
  ///
  /// @param expression It may start with `CRON_TZ=ZONE`, which takes precedence over `zone`.
  /// @param zone A name from the system's time zone database, such as `Europe/Berlin`.
  /// @par Errors
  /// - `invalid_argument`: the expression is invalid or never fires, or the zone is unknown.
  /// - `unsupported`: the zone's file cannot be read, or the zone is not `UTC` and the library was built without cctz.
  [[nodiscard]] static result<job_schedule> cron(std::string_view expression, std::string_view zone = "UTC");
  /// Creates a schedule that fires at every multiple of `period` since the Unix epoch, so 24 hours means midnight UTC.
  ///
  /// @par Errors
  /// `invalid_argument`: the period is shorter than a second, or is not a whole number of milliseconds.
  [[nodiscard]] static result<job_schedule> every(duration period);
  /// Creates the schedule of a job that another scheduler starts about once per `period`, at a time that is not known here.
  ///
  /// It is the schedule of `zkr lock --once-per`, and works only with scheduled_job::start_due(). The time of the call
  /// identifies the firing, and no firing is recorded as missed. The errors are those of every().
  [[nodiscard]] static result<job_schedule> once_per(duration period);
  /// Parses what cron() accepts, `@every DURATION`, `@once-per DURATION`, and therefore every result of text().
  ///
  /// A period is counted in UTC. With another `zone`, it fails with `invalid_argument` unless it divides 15 minutes, in
  /// which case the zone makes no difference.
  [[nodiscard]] static result<job_schedule> parse(std::string_view text, std::string_view zone = "UTC");

  /// Returns the first firing that is later than `time`, or `std::nullopt` if there is none.
  [[nodiscard]] std::optional<job_time> next_after(job_time time) const;
  /// Returns the last firing that is not later than `time`, or `std::nullopt` if there is none.
  [[nodiscard]] std::optional<job_time> latest_at(job_time time) const;
  /// Returns the period of a schedule from once_per(), and `std::nullopt` for every other schedule.
  [[nodiscard]] std::optional<std::chrono::milliseconds> approximate_period() const noexcept;
  /// Returns the schedule as text, including its time zone. The text of an empty schedule is empty.
  [[nodiscard]] std::string text() const;

 private:
  struct rules;
  explicit job_schedule(std::shared_ptr<const rules> of) noexcept : rules_(std::move(of)) {}
  static result<job_schedule> periodic(duration period, bool approximate);

  std::shared_ptr<const rules> rules_;
};

}  // namespace zkr
