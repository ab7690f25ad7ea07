#pragma once

#include <optional>

#include "transport/transport.hpp"

namespace zkr::detail {

/// Whether a session timeout is long enough for a lease. On an ensemble, it must be at least two ticks.
struct tick_verdict {
  enum class kind { sound, too_short, unknown } is = kind::unknown;
  std::optional<duration> tick = std::nullopt;  ///< The servers' tickTime, if it is known.
};

/// Finds that out on further connections to the client's server. docs/design/leases.md explains the steps.
///
/// @param stated_tick  The client's option `tick_time`.
/// @param done         Is called once, on the thread of `clock`.
void probe_tick(transport::dialer dial, scheduler& clock, duration session_timeout, std::optional<duration> stated_tick,
                unique_function<void(tick_verdict)> done);

}  // namespace zkr::detail
