#pragma once

#include <optional>
#include <stop_token>
#include <utility>

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::detail {

/// The timeout and the stop token of one call, which all of its steps share. The time counts from the construction, on the
/// client's clock.
class deadline {
 public:
  deadline(operations client, call_options wait)
      : client_(std::move(client)), wait_(std::move(wait)), began_(recipes::clock_now(client_)) {}

  /// Returns the options for the next step, with the remaining time. They have no timeout if the call has none.
  [[nodiscard]] call_options left() const { return left(wait_.stop); }
  /// Like left(), but with another stop token.
  [[nodiscard]] call_options left(std::stop_token stop) const {
    // A timeout of zero or less stays as it is, because the subtraction could overflow.
    const bool runs = wait_.timeout && *wait_.timeout > duration::zero();
    return {.timeout = runs ? time_limit(*wait_.timeout - elapsed()) : wait_.timeout, .stop = std::move(stop)};
  }

  /// Returns `cancelled` or `timed_out` if the call has to end.
  [[nodiscard]] std::optional<errc> why_ended() const {
    if (wait_.stop.stop_requested()) return errc::cancelled;
    if (wait_.timeout && elapsed() >= *wait_.timeout) return errc::timed_out;
    return std::nullopt;
  }

  [[nodiscard]] duration elapsed() const noexcept { return recipes::clock_now(client_) - began_; }
  [[nodiscard]] const time_limit& timeout() const noexcept { return wait_.timeout; }
  [[nodiscard]] const std::stop_token& stop() const noexcept { return wait_.stop; }

 private:
  operations client_;
  call_options wait_;
  time_point began_;
};

}  // namespace zkr::detail
