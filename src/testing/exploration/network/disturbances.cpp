#include "testing/exploration/network/disturbances.hpp"

#include <algorithm>

#include "testing/exploration/network/follower_stalls.hpp"
#include "testing/exploration/participant.hpp"

namespace zkr::testing {

void disturbances::add(step one, std::size_t whom) {
  one.whom = one.kind == step_kind::wipe || follower_stalls::handles(one.kind) ? history_entry::nobody : whom;
  if (is_fault(one.kind)) faults_.push_back(one);
}

bool disturbances::explain_loss(std::size_t whom, duration now) const {
  const auto timeout = schedule_.session_timeout;
  // A client notices a lost session at most 5/3 of the session timeout after the last reply.
  return !settings_allow_lease(whom) || outage_since(whom, now - 2 * timeout, timeout / 20) > timeout / 10;
}

bool disturbances::explain_early_loss(std::size_t whom, duration granted, duration disconnected, duration now) const {
  const auto timeout = schedule_.session_timeout;
  const auto is_early = [&](duration met) { return met < granted + timeout / 2 && now < met + timeout; };
  // ZooKeeper 3.5 closes the connection when it gets a request of an unknown type. During a `slow_handshakes` step, the
  // resulting reconnect is slow. The delay then hits the client at the time `disconnected`, not only at the step's start.
  const bool hangs_up = schedule_.world.compatibility == server_compatibility::apache_3_5;
  return std::any_of(faults_.begin(), faults_.end(), [&](const step& one) {
    auto delay = one.kind == step_kind::slow_handshakes ? one.offset : duration::zero();
    if (one.kind == step_kind::cut || one.kind == step_kind::pause) delay = one.span;
    const bool meets_hang_up = hangs_up && one.kind == step_kind::slow_handshakes && disconnected >= one.at &&
                               disconnected < one.at + one.span;
    return one.whom == whom && delay > timeout / 20 && (is_early(one.at) || (meets_hang_up && is_early(disconnected)));
  });
}

bool disturbances::explain_delay(std::size_t whom, duration from) const {
  return !settings_allow_lease(whom) || outage_since(whom, from, duration::zero()) > duration::zero();
}

bool disturbances::settings_allow_lease(std::size_t whom) const {
  const exploration_bounds bounds;
  const auto rate = participant::clock_rate(schedule_, whom);
  auto timeout =
      std::min(schedule_.session_timeout, schedule_.world.max_session_timeout.value_or(20 * schedule_.world.tick_time));
  for (const auto longest : schedule_.longest_sessions) timeout = std::min(timeout, longest);
  for (const auto& one : faults_) {
    const bool has_resumed = one.kind == step_kind::crash && one.whom == whom && one.offset != duration::zero();
    if (has_resumed) timeout = std::min(timeout, one.offset);
  }
  // A write takes up to six messages in an ensemble, and two with a standalone server. The client renews its lease early
  // enough to leave time for five writes.
  const auto write = (schedule_.world.servers == 1 ? 2 : 6) * schedule_.world.most_latency;
  return rate >= bounds.slowest_clock && rate <= bounds.fastest_clock && timeout == schedule_.session_timeout &&
         write <= timeout / 20 && !schedule_.clients.lease_margin && !schedule_.world.min_session_timeout;
}

duration disturbances::outage_since(std::size_t whom, duration from, duration reconnect) const {
  const auto& world = schedule_.world;
  const auto timeout = schedule_.session_timeout;
  const auto election = static_cast<int>(world.sync_limit + 1) * world.tick_time + exploration_bounds().election;
  // ClickHouse Keeper cannot resume a session, so each reconnect counts as an outage of a whole session timeout.
  if (world.compatibility >= server_compatibility::keeper || !world.mixed_versions.empty()) reconnect = timeout;
  // After a server has moved, any client may waste an attempt on the old address. That leaves less time for a slow
  // handshake.
  const bool has_moved =
      std::any_of(faults_.begin(), faults_.end(), [](const step& one) { return one.kind == step_kind::move_server; });
  const auto slowest_handshake = has_moved ? timeout / 20 : timeout * 3 / 20;
  duration sum{};
  for (const auto& one : faults_) {
    if (one.whom != whom && one.whom != history_entry::nobody) continue;
    const auto count = [&](duration until, duration length) { sum += until >= from ? length : duration::zero(); };
    switch (one.kind) {
      case step_kind::load:
      case step_kind::rewrite:
      case step_kind::host_clock:
      case step_kind::server_clock:
      case step_kind::quota:
      case step_kind::age_versions:
      case step_kind::delete_tree:
      case step_kind::crash: break;
      case step_kind::cut:
      case step_kind::pause: count(one.at + one.span, one.span); break;
      // A lease must survive an outage of a tenth of the session timeout. A handshake delay of up to `slowest_handshake`
      // counts as an outage of that length. Such a delay alone therefore does not excuse a lost lease.
      case step_kind::slow_handshakes:
        count(one.at + one.span, one.offset <= slowest_handshake ? std::max(reconnect, timeout / 10) : timeout);
        break;
      case step_kind::dns_outage:
      case step_kind::move_server:
      case step_kind::drop: count(one.at, reconnect); break;
      // These faults wait for the client's next request, which may be a ping a third of the session timeout later. They are
      // therefore counted even if their step was before `from`.
      case step_kind::lose_request:
      case step_kind::lose_reply: count(duration::max(), reconnect); break;
      case step_kind::throttle: count(duration::max(), timeout / 20); break;
      default: count(one.at + one.span + election + std::chrono::milliseconds(one.count), timeout);
    }
  }
  return sum;
}

}  // namespace zkr::testing
