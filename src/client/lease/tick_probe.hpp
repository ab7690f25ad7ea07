#pragma once

#include <optional>

#include "transport/transport.hpp"

namespace zkr::detail {

/// Two ticks of Apache's sample configuration. A session timeout this long counts as safe, unless the tick is known to be longer.
inline constexpr duration presumed_two_ticks = std::chrono::seconds(4);

/// Whether a session timeout is long enough for a lease. On an ensemble, it must be at least two ticks.
struct tick_verdict {
  /// `untold` means that the server does not allow `conf`, and `unknown` that it has not replied.
  enum class kind { sound, too_short, untold, unknown } is = kind::unknown;
  std::optional<duration> tick = std::nullopt;  ///< The servers' tickTime, if it is known.
};

/// Finds out whether the session timeout is at least two ticks, over extra connections to the client's server.
/// docs/design/leases.md explains the steps.
///
/// @param stated_tick  The client's option `tick_time`.
/// @param done         Is called once, on the thread of `clock`.
void probe_tick(transport::dialer dial, scheduler& clock, duration session_timeout, std::optional<duration> stated_tick,
                unique_function<void(tick_verdict)> done);

}  // namespace zkr::detail
