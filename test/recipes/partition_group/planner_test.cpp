#include "recipes/partition_group/planner.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "testing/exploration/random_source.hpp"

namespace zkr::recipes::partitions::planner_test {
namespace {

using plan = std::vector<planned_member>;

bool has(const number_list& numbers, int number) { return std::binary_search(numbers.begin(), numbers.end(), number); }
bool is_open(const planned_member& one) { return !one.absent && !one.plan.terms.draining; }

std::int64_t gained(const plan& before, const plan& after) {
  std::int64_t moves = 0;
  for (std::size_t i = 0; i < after.size(); ++i) {
    for (const auto number : after[i].plan.owns) moves += has(before[i].plan.owns, number) ? 0 : 1;
  }
  return moves;
}

/// A group that changes at random, one or two members at a time.
struct changing_group {
  explicit changing_group(std::uint64_t seed)
      : random(seed), config{1 + below(60), below(3)}, zones(below(4)), weights(1 + below(5)) {}

  int below(int end) { return static_cast<int>(random.below(static_cast<std::uint64_t>(end))); }

  void change(bool with_absences) {
    for (int left = 1 + below(2); left > 0; --left) {
      const auto what = members.empty() ? 0 : below(with_absences ? 9 : 7);
      const auto who = members.begin() + (members.empty() ? 0 : below(static_cast<int>(members.size())));
      const member_terms terms{1 + below(weights), zones == 0 ? "" : std::to_string(below(zones))};
      if (what < 3) members.insert(who, planned_member{.plan = {.terms = terms}});
      if (what == 3) members.erase(who);
      if (what == 4) who->plan.terms.draining = !who->plan.terms.draining;
      if (what == 5) who->plan.terms.weight = 1 + below(weights);
      if (what == 6) config.count += below(5);
      if (what == 7) who->absent = !who->absent;
      if (what == 8) config.paused = !config.paused;
    }
  }

  zkr::testing::random_source random;
  group_config config;
  int zones;
  int weights;
  plan members;
};

template <typename Check>
void for_random_changes(bool with_absences, Check check) {
  for (std::uint64_t seed = 1; seed <= 60 && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    changing_group group(seed);
    for (int round = 0; round < 15; ++round) {
      group.change(with_absences);
      auto next = next_plan(group.config, group.members);
      if (std::any_of(next.begin(), next.end(), is_open)) check(group.config, group.members, next);
      group.members = std::move(next);
    }
  }
}

TEST(partition_planner, gives_each_partition_one_owner_and_then_changes_nothing) {
  for_random_changes(true, [](const group_config& config, const plan& before, const plan& after) {
    std::multiset<int> owned;
    for (std::size_t i = 0; i < after.size(); ++i) {
      const auto& [terms, owns, standby] = after[i].plan;
      const auto& had = before[i].plan.owns;
      owned.insert(owns.begin(), owns.end());
      EXPECT_TRUE(!terms.draining || (owns.empty() && standby.empty()));
      EXPECT_TRUE(terms.draining || !after[i].absent || owns == had);
      EXPECT_TRUE(terms.draining || !config.paused || std::includes(owns.begin(), owns.end(), had.begin(), had.end()));
    }
    EXPECT_EQ(std::ssize(owned), config.count);
    EXPECT_EQ(std::ssize(std::set(owned.begin(), owned.end())), config.count);
    EXPECT_TRUE(next_plan(config, after) == after);
  });
}

TEST(partition_planner, balances_by_weight_with_the_fewest_moves) {
  for_random_changes(false, [](const group_config& config, const plan& before, const plan& after) {
    std::int64_t weights = 0;
    for (const auto& one : after) weights += is_open(one) ? one.plan.terms.weight : 0;
    // In any balanced plan, each member keeps at most its rounded-down share, and `spare` members one more.
    std::int64_t keepable = 0;
    std::int64_t spare = config.count;
    std::int64_t could_use_spare = 0;
    for (std::size_t i = 0; i < after.size(); ++i) {
      const auto share = is_open(after[i]) ? std::int64_t{config.count} * after[i].plan.terms.weight : 0;
      const std::int64_t had = std::ssize(before[i].plan.owns);
      EXPECT_GE(std::ssize(after[i].plan.owns), share / weights);
      EXPECT_LE(std::ssize(after[i].plan.owns), (share + weights - 1) / weights);
      keepable += std::min(had, share / weights);
      spare -= share / weights;
      could_use_spare += had > share / weights && share % weights != 0 ? 1 : 0;
    }
    if (config.standbys != 0) return;  // a promotion is worth an extra move
    EXPECT_EQ(gained(before, after), config.count - keepable - std::min(spare, could_use_spare));
  });
}

TEST(partition_planner, places_standbys_in_as_many_zones_as_possible) {
  for_random_changes(false, [](const group_config& config, const plan& /*before*/, const plan& after) {
    const auto zone_of = [&](std::size_t i) {
      return after[i].plan.terms.zone.empty() ? std::to_string(i) : after[i].plan.terms.zone;
    };
    for (int number = 0; number < config.count; ++number) {
      std::set<std::string> zones;
      std::multiset<std::string> used;
      for (std::size_t i = 0; i < after.size(); ++i) {
        if (is_open(after[i])) zones.insert(zone_of(i));
        if (has(after[i].plan.owns, number) || has(after[i].plan.standby, number)) used.insert(zone_of(i));
      }
      const std::ptrdiff_t copies = config.standbys + 1;
      EXPECT_EQ(std::ssize(used), std::min(copies, std::count_if(after.begin(), after.end(), is_open)));
      EXPECT_EQ(std::ssize(std::set(used.begin(), used.end())), std::min(copies, std::ssize(zones)));
    }
  });
}

TEST(partition_planner, repairs_a_plan_that_was_written_in_part) {
  const auto next = next_plan({.count = 4}, {{{.owns = {0, 1, 9}}}, {{.owns = {1, 2}, .standby = {0}}}});
  EXPECT_TRUE(next == (plan{{{.owns = {0, 1}}}, {{.owns = {2, 3}}}}));
}

TEST(partition_planner, one_of_500_members_joins_or_fails) {
  const group_config config{.count = 10'000, .standbys = 1};
  plan members(499);
  for (std::size_t i = 0; i < members.size(); ++i) members[i].plan.terms.zone = std::to_string(i % 3);
  members = next_plan(config, members);
  members.emplace_back();
  auto next = next_plan(config, members);
  EXPECT_EQ(gained(members, next), 20);
  std::size_t changed = 0;
  for (std::size_t i = 0; i < next.size(); ++i) changed += next[i] == members[i] ? 0U : 1U;
  EXPECT_LE(changed, 60U);

  const auto orphans = next.front().plan.owns;
  next.erase(next.begin());
  const auto after = next_plan(config, next);
  for (std::size_t i = 0; i < next.size(); ++i) {
    for (const auto number : orphans) EXPECT_EQ(has(after[i].plan.owns, number), has(next[i].plan.standby, number));
  }
  EXPECT_LE(gained(next, after), 23) << "the failed member's standbys are spread over the group";
}

TEST(partition_records, survive_a_round_trip_and_damage) {
  const member_plan written{{3, "a=b", 500, true}, {0, 1, 2, 7, 9, 10}, {19'999}};
  EXPECT_EQ(to_text(written), "weight=3\nzone=a=b\ngrace_ms=500\ndraining=1\nowns=0-2,7,9-10\nstandby=19999\n");
  EXPECT_TRUE(parse_plan(to_text(written) + "later=1") == written);
  EXPECT_TRUE(parse_plan("weight=0\nowns=5,x,3,7-99999999,-1,8") == (member_plan{.owns = {5, 8}}));
  for (const auto* text : {"", "partition_group=2\ncount=1\nstandbys=0", "partition_group=1\ncount=-1\nstandbys=0"}) {
    EXPECT_EQ(parse_config(text, "/g").error().code(), errc::data_inconsistency);
  }
}

}  // namespace
}  // namespace zkr::recipes::partitions::planner_test
