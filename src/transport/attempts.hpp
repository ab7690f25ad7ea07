#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "zkrecipes/clock.hpp"

namespace zkr::transport {

/// How a session looks for a server: when it tries the next one, and how long that has to answer. Pure: every time is an
/// argument, and so is chance.
///
/// After a connection that was lost all servers are tried once without a pause: a lease ends soon. Then comes a pause before
/// each further round, a quarter of the time for which this has gone on: so a server is found when it is back for little
/// longer than it was away, and a thousand clients do not meet at its door. A server that takes a connection and closes it
/// again has not ended the search.
///
/// A load balancer may send any attempt to the server that has stalled, however often it was tried before. While a lease
/// depends on it (see hurry()), the session therefore makes many short attempts instead of a few long ones. Every fifth
/// attempt is longer, in case all servers are slow.
class attempts {
 public:
  /// @param longest  what a server has to answer at most.
  explicit attempts(duration longest) noexcept : longest_(longest) {}

  /// A connection was lost. It was found anew, as far as pauses go, where the last loss is long past, or the client wanted it.
  void lost(time_point now, duration timeout, bool wanted) noexcept {
    if (wanted || now >= last_loss_ + timeout / 3) {
      tried_ = 0;
      since_ = now;
    }
    last_loss_ = now;
  }

  /// The session needs a server soon, and knows only one name. This holds for a quarter of the session timeout.
  void hurry(time_point now, duration timeout) noexcept {
    if (!in_a_hurry(now)) {
      hurry_began_ = now;
      hurried_attempts_ = 0;
    }
    hurry_ends_ = now + timeout / 4;
  }
  [[nodiscard]] bool in_a_hurry(time_point now) const noexcept { return now >= hurry_began_ && now < hurry_ends_; }

  /// How long to wait before the next attempt; `random()` is any number.
  template <typename Random>
  [[nodiscard]] duration pause(time_point now, std::size_t servers, duration timeout, const Random& random) {
    if (tried_ < servers) return duration::zero();
    tried_ = 0;
    if (in_a_hurry(now)) return std::max(last_began_ + timeout / 80, now) - now;
    // More than a sixth of the session's time would cost it too much where the next servers are silent.
    const auto least = std::clamp<duration>(timeout / 60, std::chrono::milliseconds(10), std::chrono::seconds(1));
    const auto whole = std::clamp<duration>((now - since_) / 4, least, std::max(least, timeout / 6));
    return whole / 2 + whole / 2 * static_cast<std::int64_t>(random() % 1024) / 1024;
  }

  /// Begins an attempt. @return how long it may take: a share of the time that the session still has on the servers, so that
  /// silent ones do not use up what the last good one needs. `ends`: when that is over; nothing where there is none yet.
  [[nodiscard]] duration begin(time_point now, std::size_t servers, duration timeout, time_point ends) noexcept {
    if (since_ == time_point::min()) since_ = now;
    const auto untried = static_cast<std::int64_t>(servers - std::min(tried_++, servers - 1));
    last_began_ = now;
    if (in_a_hurry(now)) {
      const auto brief = std::max(timeout / 80, 4 * fastest_);
      return ++hurried_attempts_ % 5 != 0 ? brief : std::max({brief, timeout / 20, (now - hurry_began_) / 2});
    }
    // Over: who knows, the servers may have stood still, too.
    if (now >= ends) return longest_;
    const auto least = std::max(timeout / 20, 4 * took_);
    return std::min(longest_, std::max((ends - now) / (untried + 1), least));
  }
  /// An attempt was answered after `took`: less is not to be expected of others.
  void answered(duration took) noexcept {
    fastest_ = fastest_ == duration::zero() ? took : std::min(fastest_, took);
    took_ = took;
  }

 private:
  const duration longest_;
  duration took_ = duration::zero();
  duration fastest_ = duration::zero();
  std::size_t tried_ = 0;  // in this round through the servers
  time_point since_ = time_point::min();
  time_point last_loss_ = time_point::min();
  time_point last_began_ = time_point::min();
  time_point hurry_began_ = time_point::min();
  time_point hurry_ends_ = time_point::min();
  std::size_t hurried_attempts_ = 0;
};

}  // namespace zkr::transport
