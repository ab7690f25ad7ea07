#include "client/lease/tick_probe.hpp"

#include <gtest/gtest.h>

#include <random>

namespace zkr::detail::tick_probe_test {

using namespace std::chrono_literals;

/// Counts the random pairs of expiries, each seen up to a second late, that make the client accept a session of 1 s.
int accepted_pairs(std::chrono::milliseconds tick) {
  std::mt19937 random(static_cast<unsigned>(tick.count()));
  const auto draw = [&] {
    const auto due = std::chrono::milliseconds(random() % 5000);
    const auto delay = std::chrono::milliseconds(random() % 1000);
    return observed_expiry{time_point(due), time_point((due / tick + 1) * tick + delay)};
  };
  int accepted = 0;
  for (int pair = 0; pair < 20'000; ++pair) accepted += shows_short_tick(draw(), draw(), 1s) ? 1 : 0;
  return accepted;
}

TEST(tick_measurement, no_delay_makes_a_session_of_one_tick_or_less_look_long_enough) {
  for (const auto tick : {1000ms, 1300ms, 2000ms, 4000ms}) EXPECT_EQ(accepted_pairs(tick), 0) << tick.count();
  for (const auto tick : {50ms, 250ms, 500ms}) EXPECT_GT(accepted_pairs(tick), 0) << tick.count();
}

}  // namespace zkr::detail::tick_probe_test
