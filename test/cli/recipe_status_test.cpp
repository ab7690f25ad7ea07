#include "cli/status/recipe_status.hpp"

#include <gtest/gtest.h>

#include "recipes/partition_group/group_records.hpp"

namespace zkr::cli::recipe_status_test {
namespace {

constexpr std::int64_t second = 1000;
constexpr std::int64_t minute = 60 * second;

/// The restarts that are reported at the time `age` after the last of these runs has ended.
std::int64_t restarts_after(const std::vector<std::int64_t>& runs, std::int64_t age) {
  recipes::partitions::claim_history history;
  node epoch;
  for (const auto run : runs) {
    history.add(epoch.stat.mtime);
    epoch.stat.mtime += run;
  }
  epoch.data = to_text(history);
  return crash_loop_restarts(epoch, epoch.stat.mtime + age);
}

TEST(crash_loop, needs_three_short_runs_in_a_row) {
  EXPECT_EQ(restarts_after({second, second}, 0), 0);
  EXPECT_EQ(restarts_after({second, second, second}, 0), 3);
  EXPECT_EQ(restarts_after({9 * minute, 9 * minute, 9 * minute}, 0), 3);
  EXPECT_EQ(restarts_after({second, second, second, 10 * minute}, 0), 0);
  EXPECT_EQ(restarts_after({10 * minute, second, second}, 0), 0);
  EXPECT_EQ(restarts_after({10 * minute, second, second, second}, 0), 4);
}

TEST(crash_loop, ends_when_a_run_lasts_much_longer_than_the_others) {
  EXPECT_EQ(restarts_after({second, second, second}, 29 * second), 3);
  EXPECT_EQ(restarts_after({second, second, second}, 30 * second), 0);
  EXPECT_EQ(restarts_after({second, 2 * minute, second}, 3 * minute), 3);
  EXPECT_EQ(restarts_after({second, 2 * minute, second}, 4 * minute), 0);
  EXPECT_EQ(restarts_after({second, 9 * minute, second}, 10 * minute), 0);
}

TEST(crash_loop, ignores_foreign_data) {
  for (const char* data :
       {"", "claims=5", "claims=x\nclaimed_ms=1,2,3", "claims=5\nclaimed_ms=-1,99999999999999999999,,"})
    EXPECT_EQ(crash_loop_restarts({.data = data, .stat = {}}, 0), 0) << data;
}

TEST(queue_stall, counts_from_the_last_take_or_from_the_oldest_put) {
  queue_status queue{.counts = work_queue_status{.ready = 1, .stored = 1, .capacity = 10, .workers = 1}};
  EXPECT_EQ(queue.stalled_ms(60 * minute), 0);
  queue.oldest_ready_ms = 55 * minute;
  EXPECT_EQ(queue.stalled_ms(60 * minute), 5 * minute);
  queue.head_moved_ms = 59 * minute;
  EXPECT_TRUE(judge_queue("/q", queue, 68 * minute).empty());
  EXPECT_EQ(judge_queue("/q", queue, 69 * minute).at(0).code, "queue_stuck");
}

TEST(leader_flapping, needs_many_short_terms_and_a_new_leader) {
  const auto flaps = [](std::int64_t departures, std::int64_t age, std::int64_t term) {
    lock_status election{.recipe = "leader_election", .contenders = {{}}, .unknown = {}, .departures = departures};
    election.contenders.front().node.stat.ctime = age - term;
    election.contenders.front().now = contender_status::state::holds;
    return !judge_lock("/e", election, age).empty();
  };
  EXPECT_TRUE(flaps(10, 9 * minute, second));
  EXPECT_FALSE(flaps(9, minute, second));
  EXPECT_FALSE(flaps(10, 10 * minute, second));
  EXPECT_FALSE(flaps(100, 9 * minute, minute));
}

}  // namespace
}  // namespace zkr::cli::recipe_status_test
