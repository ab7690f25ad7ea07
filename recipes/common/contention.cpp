#include "recipes/common/contention.hpp"

#include <algorithm>

#include "client/backoff.hpp"
#include "recipes/common/campaign.hpp"

namespace zkr::recipes {
namespace {

/// One backoff pause takes at most the call's timeout divided by this number.
constexpr int pauses_per_timeout = 8;
/// The backoff assumes that an attempt took at most this long. A slower attempt has waited for something else, such as a
/// reconnect.
constexpr duration longest_attempt = std::chrono::milliseconds(200);

}  // namespace

duration contention::next_pause(const zkr::detail::deadline& call) {
  const auto time_budget = std::min(call.timeout().value_or(default_timeout), default_timeout);
  const auto age = call.elapsed();
  const std::scoped_lock lock(mutex_);
  const auto now = clock_now(client_);
  // The window also shrinks by the time for which the object has been idle.
  window_ -= std::min(window_, now - std::exchange(updated_at_, now));
  if (window_ == duration::zero() || age >= time_budget) return duration::zero();
  // The pause shrinks with the sixth power of the time left. It is halved after a ninth of the timeout, and is negligible
  // after half of the timeout.
  const double left = 1 - std::chrono::duration<double>(age) / time_budget;
  const double cubed = left * left * left;
  const auto longest =
      std::chrono::duration_cast<duration>(std::min(window_, time_budget / pauses_per_timeout) * cubed * cubed);
  return zkr::detail::random_backoff(client_, longest + duration(1));
}

void contention::note_lost(time_point began) {
  const std::scoped_lock lock(mutex_);
  updated_at_ = clock_now(client_);
  const auto attempt = std::min(updated_at_ - began, longest_attempt);
  window_ = std::min(window_ + window_ / 2 + attempt, default_timeout / pauses_per_timeout);
}

void contention::note_won() {
  const std::scoped_lock lock(mutex_);
  window_ /= 4;
  updated_at_ = clock_now(client_);
}

}  // namespace zkr::recipes
