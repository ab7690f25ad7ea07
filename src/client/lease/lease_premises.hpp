#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/lease/lease.hpp"
#include "client/lease/tick_probe.hpp"

namespace zkr::detail {

/// Decides whether the session timeout and the margin allow a lease, and when to probe the servers' tickTime. It does no I/O.
class lease_premises {
 public:
  explicit lease_premises(std::optional<duration> stated_tick) : stated_tick_(stated_tick) {}

  /// Infers from a zxid whether the servers are an ensemble. Only a leader election sets the epoch in the zxid's upper half.
  void saw_zxid(std::int64_t zxid) noexcept { may_be_ensemble_ = may_be_ensemble_ || (zxid >> 32U) != 0; }
  /// For simulated servers whose minimum session timeout is known to be two ticks.
  void trust_servers() noexcept { trusts_servers_ = true; }
  /// Forgets the result of earlier probes, because the servers may have been restarted with other settings.
  void session_began() noexcept {
    proven_from_ = duration::max();
    failures_ = 0;
  }
  void disconnected() noexcept { failures_ = 0; }
  void count_contenders(int change) noexcept { contenders_ += change; }
  [[nodiscard]] bool has_contenders() const noexcept { return contenders_ > 0; }

  /// Whether this session timeout is safe, so that the lease may be extended and grants may be delivered.
  [[nodiscard]] bool hold(duration timeout) const noexcept;
  /// Returns the message with which acquisitions fail at present, or an empty string.
  [[nodiscard]] std::string refusal(const lease& of, time_point now) const;

  /// Returns true if the caller must start a probe now.
  /// @param is_needed  Whether the client has a contender or a grant. If not, a failed probe is not repeated.
  [[nodiscard]] bool take_probe(duration timeout, time_point now, bool is_needed) noexcept;
  void probed(duration timeout, const tick_verdict& verdict, time_point now);

 private:
  [[nodiscard]] bool is_settled(duration timeout) const noexcept;

  const std::optional<duration> stated_tick_;
  bool may_be_ensemble_ = false;
  bool trusts_servers_ = false;
  int contenders_ = 0;
  bool is_probing_ = false;
  duration proven_from_ = duration::max();  ///< The shortest timeout that a probe has found sound.
  int failures_ = 0;                        ///< Probes in a row that have not succeeded on this connection.
  std::string refusal_;                     ///< The error message if a probe's verdict was `too_short` or `untold`.
  time_point refuses_until_ = time_point::min();
  time_point next_probe_ = time_point::min();
};

}  // namespace zkr::detail
