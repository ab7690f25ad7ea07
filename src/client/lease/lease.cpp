#include "client/lease/lease.hpp"

#include <algorithm>

// lease.hpp explains the rule, and the names j, k1, k2, S and T.
namespace zkr::detail {

using std::chrono::milliseconds;

void lease::history::add(const link& one, duration least_step) noexcept {
  if (size_ > 0) {
    const link& last = links_[size_ - 1];
    if (one.touched <= last.touched) return;  // The new entry proves no more than the last.
    // Skip an entry that is less than `least_step` newer than the last. A busy client would otherwise fill the history, and
    // evict the older entries that renewals need.
    if (one.touched - last.touched < least_step) return;
  }
  if (size_ == capacity) {
    std::move(links_.begin() + 1, links_.end(), links_.begin());
    --size_;
  }
  links_[size_++] = one;
}

time_point lease::history::best(time_point limit) const noexcept {
  for (std::size_t i = size_; i > 0; --i) {
    if (links_[i - 1].acked <= limit) return links_[i - 1].touched;
  }
  return time_point::min();
}

void lease::apply(const settings& given) noexcept {
  // Keep the shortest timeout so far, because a new ZooKeeper leader reverts to the timeout with which the session was created.
  const auto smallest =
      settings_.timeout == duration::zero() ? given.timeout : std::min(settings_.timeout, given.timeout);
  settings_ = given;
  settings_.timeout = smallest;
  settings_.margin = std::max(settings_.margin, settings_.timeout / 10);
  requests_.clear();
  first_transactions_.clear();
}

// The lease counts from the time at which the request was submitted, because the server may have seen it as early as that.
void lease::extend(time_point touched) noexcept {
  if (touched == time_point::min()) return;
  valid_until_ = std::max(valid_until_, touched + settings_.timeout - settings_.margin);
}

void lease::session_created(const settings& given, time_point handshake_submitted) noexcept {
  apply(given);
  reattach_submitted_ = time_point::min();
  extend(handshake_submitted);
}

void lease::reattached(const settings& given, time_point handshake_submitted) noexcept {
  const bool is_shorter = given.timeout < settings_.timeout;
  apply(given);
  // If this handshake has negotiated a shorter timeout, the servers apply it at once, so the lease must shrink to match.
  if (is_shorter) valid_until_ = std::min(valid_until_, handshake_submitted + settings_.timeout - settings_.margin);
  reattach_submitted_ = handshake_submitted;
}

void lease::disconnected() noexcept {
  requests_.clear();
  first_transactions_.clear();
  reattach_submitted_ = time_point::min();
}

void lease::request_acked(time_point submitted, time_point received) noexcept {
  requests_.add({submitted, received}, settings_.timeout / 32);
}

void lease::transaction_acked(time_point submitted, time_point received) noexcept {
  // The handshake of a reconnect renews the session directly at the ZooKeeper leader. This later commit proves that the
  // leader was still in office then, so the lease may count from the handshake.
  if (reattach_submitted_ != time_point::min()) {
    extend(reattach_submitted_);
    reattach_submitted_ = time_point::min();
  }
  // A renewal needs a request j and two later transactions k1 and k2 (lease.hpp). One transaction can serve as each of
  // them, for three different renewals.
  extend(first_transactions_.best(submitted));                                                     // as k2
  if (const auto touched = requests_.best(submitted - spacing()); touched != time_point::min()) {  // as k1
    first_transactions_.add({touched, received}, duration(1));
  }
  request_acked(submitted, received);  // as j
}

// The spacing must exceed the interval of the ZooKeeper leader's pings. The leader pings every half tick, and the session
// timeout is at least two ticks (four with `tick_is_quarter`). The 20 ms allow for a ping that is sent late.
duration lease::spacing() const noexcept {
  return settings_.timeout / (settings_.tick_is_quarter ? 8 : 4) + milliseconds(20);
}

// With a long session timeout, the client renews four times per spacing(). The lease then has to last for only 1.5 spacings
// instead of 2, which leaves as much of the lease as the option `tick_time` does.
duration lease::interval() const noexcept {
  return settings_.timeout >= long_timeout && !settings_.tick_is_quarter ? spacing() / 4 : spacing();
}

// Each renewal counts from the previous renewal, which is one spacing old. The lease must then last for another spacing,
// until the next renewal. T/32 is subtracted too, because `requests_` remembers only one request per T/32.
duration lease::reserve() const noexcept {
  return std::max(duration::zero(), settings_.timeout - settings_.margin - 2 * spacing() - settings_.timeout / 32);
}

bool lease::transaction_extends(time_point now, duration by) const noexcept {
  const auto touched = std::max(reattach_submitted_, first_transactions_.best(now));
  return touched != time_point::min() && touched + settings_.timeout - settings_.margin > valid_until_ + by;
}

bool lease::link_ready(time_point now, time_point beyond) const noexcept {
  const auto reaches = [&](time_point touched) {
    return touched != time_point::min() && touched + settings_.timeout - settings_.margin > beyond;
  };
  return reaches(reattach_submitted_) || reaches(first_transactions_.best(now)) ||
         reaches(requests_.best(now - spacing()));
}

// Finds the oldest acknowledged request that would give a longer lease. A renewal can use it one spacing() after its reply.
time_point lease::renewable_at(time_point now) const noexcept {
  for (const auto& one : requests_.all()) {
    if (one.touched + settings_.timeout - settings_.margin > std::max(now, valid_until_))
      return std::max(now, one.acked + spacing());
  }
  return no_deadline;
}

// Simulates the coming renewals. Each acknowledged request can extend the lease one spacing() after its reply. The extension
// is ignored if no more than `least` of the lease is left by then.
bool lease::can_keep(time_point now, duration least) const noexcept {
  if (valid_until_ <= now + least) return false;
  auto until = std::max(valid_until_, reattach_submitted_ + settings_.timeout - settings_.margin);
  for (const auto& one : requests_.all()) {
    if (one.acked + spacing() + least < until)
      until = std::max(until, one.touched + settings_.timeout - settings_.margin);
  }
  return now + spacing() + least < until;
}

}  // namespace zkr::detail
