#include "sim/lease_figures.hpp"

#include <gtest/gtest.h>

#include "client/lease/lease.hpp"
#include "zkrecipes/testing/exploration_bounds.hpp"

// The margin of a lease against clocks that go wrong; test/sim/lease_figures_main.cpp measures the same with more seeds.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

struct LeaseFigures : ::testing::TestWithParam<int> {
  lease_figures measure(lease_case of, std::uint64_t seeds) {
    of.ticks = GetParam();
    lease_figures sum;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) sum.add(measure_leases(seed, of));
    EXPECT_EQ(sum.endless, 0U);
    return sum;
  }
};

TEST_P(LeaseFigures, no_claim_is_longer_than_the_margin_allows_for_the_error_of_the_clock) {
  for (const double error : {0.0, 0.001, 0.05}) {
    for (const auto rule : {lease_case::rule::usual, lease_case::rule::asserted}) {
      SCOPED_TRACE(error);
      const auto found = measure({.clock_error = error, .counts_by = rule}, 4);
      EXPECT_EQ(found.too_long, 0U);
      EXPECT_GE(found.least, least_by_margin(error));
      EXPECT_GT(found.sessions, 8U);
    }
  }
}

TEST_P(LeaseFigures, a_clock_that_is_slower_than_the_margin_allows_claims_too_long) {
  EXPECT_GT(measure({.clock_error = 0.4}, 4).too_long, 0U);
}

INSTANTIATE_TEST_SUITE_P(Ticks, LeaseFigures, ::testing::Values(2, 4, 8, 10, 20));

// What the clocks of docs/recipes/promises.md are derived from.
TEST(lease_bounds, margin_covers_the_slowest_clock_and_the_spacing_the_fastest) {
  const exploration_bounds bounds;
  EXPECT_GT(least_by_margin(1 - bounds.slowest_clock), 0);
  EXPECT_LT(least_by_margin(1 - bounds.slowest_clock + 0.01), 0.001) << "the bound could be wider";
  for (const duration timeout : {duration(1s), duration(4s), duration(40s)}) {
    detail::lease lease;
    lease.session_created({.timeout = timeout}, time_point(1h));
    const auto spacing = std::chrono::duration<double>(lease.spacing()) / bounds.fastest_clock;
    EXPECT_GE(spacing, timeout / bounds.least_ticks / 2) << "a leader's ping in it, by the leader's clock";
  }
}

}  // namespace
}  // namespace zkr::testing
