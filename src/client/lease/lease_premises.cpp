#include "client/lease/lease_premises.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "core/duration_text.hpp"

namespace zkr::detail {
namespace {

/// The default session timeout. It is safe for any tickTime up to 10 s, so from this length on, the client does not probe.
constexpr duration unprobed_timeout = std::chrono::seconds(20);
/// The most failed probes on one connection, unless a grant waits for the result. A server may never reply to `conf`.
constexpr int max_optional_probes = 3;

}  // namespace

bool lease_premises::hold(duration timeout) const noexcept {
  return is_settled(timeout) || (timeout >= presumed_two_ticks && !stated_tick_ && refusal_.empty());
}

bool lease_premises::is_settled(duration timeout) const noexcept {
  if (!may_be_ensemble_ || trusts_servers_ || timeout >= proven_from_) return true;
  return stated_tick_ ? *stated_tick_ <= timeout / 2 : timeout >= unprobed_timeout;
}

std::string lease_premises::refusal(const lease& of, time_point now) const {
  if (of.reserve() == duration::zero()) {
    return fmt::format(
        "a negotiated session timeout of {} with a lease_margin of {} leaves no time to renew a lease; use a longer "
        "session_timeout or a smaller lease_margin",
        format_duration(of.timeout()), format_duration(of.margin()));
  }
  return hold(of.timeout()) || now >= refuses_until_ ? "" : refusal_;
}

bool lease_premises::take_probe(duration timeout, time_point now, bool is_needed) noexcept {
  if (is_settled(timeout) || now < next_probe_ || (failures_ > 0 && !is_needed)) return false;
  if (failures_ >= max_optional_probes && hold(timeout)) return false;
  return !std::exchange(is_probing_, true);
}

void lease_premises::probed(duration timeout, const tick_verdict& verdict, time_point now) {
  is_probing_ = false;
  if (verdict.is == tick_verdict::kind::sound) {
    proven_from_ = timeout;
    failures_ = 0;
    refusal_.clear();
    return;
  }
  next_probe_ = now + timeout * std::min(++failures_, 16) / 8;
  if (verdict.is == tick_verdict::kind::unknown) return;
  next_probe_ = refuses_until_ = now + std::max<duration>(timeout, std::chrono::seconds(2));
  if (verdict.tick) {
    refusal_ = fmt::format(
        "the session timeout of {} is less than twice the ensemble's tickTime of {}, so two processes could hold a "
        "lock at "
        "once; use a session timeout of at least 8 ticks, as the default of 40s usually is",
        format_duration(timeout), format_duration(*verdict.tick));
  } else {
    refusal_ = fmt::format(
        "the session timeout of {} is safe only if it is at least twice the ensemble's tickTime, which the server does "
        "not tell; set the option tick_time, allow the four-letter command conf, or use a session timeout of at least "
        "{}",
        format_duration(timeout), format_duration(presumed_two_ticks));
  }
}

}  // namespace zkr::detail
