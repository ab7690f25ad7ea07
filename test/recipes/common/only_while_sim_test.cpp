#include <gtest/gtest.h>

#include <deque>

#include "recipes/support/reporting_world.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

// The grants whose condition is the version of an epoch znode, which repeats in a recreated tree.
namespace zkr::testing::only_while_sim_test {

using results = std::vector<transaction_result>;
enum class owned { claim, partition };

struct guarded_writes : reporting_world, ::testing::WithParamInterface<owned> {
  std::deque<partition_group> groups;
  grant assigned;

  grant own(const client& zk) {
    if (GetParam() == owned::claim) {
      claim_election election(zk, {.path = "/app/leader"});
      return wait_for<leadership>(world, [&](auto done) { election.async_campaign(std::move(done)); }).value();
    }
    groups.emplace_back(zk, partition_group_options{.path = "/app", .id = "member", .initial_count = 1})
        .async_join({[this](partition given) { assigned = std::move(given); }, [](int) {}}, nullptr);
    EXPECT_TRUE(world.run_until([&] { return assigned.held(); }));
    return std::move(assigned);
  }
  result<results> commit(const transaction& writes) {
    return wait_for<results>(world, [&](auto done) { two.async_commit(writes, std::move(done)); });
  }
};

TEST_P(guarded_writes, of_a_former_owner_fail_in_a_recreated_tree) {
  const auto former = own(one);
  transaction late;
  late.create("/before").only_while(former).create("/late");
  one.close();
  world.run_for(std::chrono::seconds(1));
  const auto all = world.nodes("/app");
  for (auto path = all.rbegin(); path != all.rend(); ++path) remove(*path);
  const auto next = own(two);
  // The version must repeat, so that only the guard can tell the two owners apart.
  const auto& epoch = std::get<transaction::check_op>(late.operations()[1]);
  ASSERT_TRUE(world.set_version(epoch.path, epoch.version));
  const auto done = commit(late);
  ASSERT_EQ(code_of(done), errc::ownership_lost);
  EXPECT_EQ(done.error().failed_operation(), 1U);
}

TEST_P(guarded_writes, keep_the_indices_of_their_operations) {
  const auto owner = own(one);
  transaction writes;
  writes.only_while(owner).create("/a").only_while(owner).create_with_stat("/b").create("/c");
  const auto done = commit(writes).value();
  ASSERT_EQ(done.size(), 5U);
  EXPECT_EQ(done[1].path, "/a");
  EXPECT_EQ(done[3].stat.version, 1);
  EXPECT_EQ(done[4].path, "/c");
  const auto again = commit(writes);
  ASSERT_EQ(code_of(again), errc::node_exists);
  EXPECT_EQ(again.error().failed_operation(), 1U);
  EXPECT_EQ(again.error().path(), "/a");
}

INSTANTIATE_TEST_SUITE_P(Grants, guarded_writes, ::testing::Values(owned::claim, owned::partition),
                         [](const auto& of) { return of.param == owned::claim ? "claim" : "partition"; });

}  // namespace zkr::testing::only_while_sim_test
