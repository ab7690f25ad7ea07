#include <limits>

#include "sim/one_client.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

// The conditions of docs/design/ownership.md, as the server's request processor evaluates them.
namespace zkr::testing::of_conditions {
namespace {

using results = std::vector<transaction_result>;

struct conditions : ::testing::Test, one_client {
  conditions() { EXPECT_TRUE(create("/n", "old")); }

  result<results> commit(const transaction& writes) {
    return wait<results>([&](auto done) { zk.async_commit(writes, std::move(done)); });
  }
  stat_t at_version(std::int32_t version) {
    EXPECT_TRUE(world.set_version("/n", version));
    return get("/n").value().stat;
  }
};

const std::vector versions = {-3, -2, -1, 0, 1, std::numeric_limits<std::int32_t>::max()};

TEST_F(conditions, a_write_is_applied_only_at_its_version_and_never_leaves_minus_one) {
  for (const auto actual : versions) {
    for (const auto expected : versions) {
      SCOPED_TRACE(std::to_string(actual) + " expected as " + std::to_string(expected));
      const auto before = at_version(actual);
      transaction writes;
      const auto index = recipes::set_at(writes, "/n", "new", expected);
      const auto done = commit(writes);
      const auto after = get("/n").value();
      ASSERT_EQ(code_of(done), actual == expected ? errc::ok : errc::bad_version);
      EXPECT_EQ(after.stat, done ? done->at(index).stat : before);
      if (!done) continue;
      EXPECT_EQ(after.data, "new");
      EXPECT_EQ(after.stat.version, recipes::version_after(expected));
      EXPECT_NE(after.stat.version, any_version);
    }
  }
}

TEST_F(conditions, a_deletion_is_applied_only_at_its_version) {
  for (const auto actual : versions) {
    for (const auto expected : versions) {
      at_version(actual);
      transaction writes;
      recipes::remove_at(writes, "/n", expected);
      EXPECT_EQ(code_of(commit(writes)), actual == expected ? errc::ok : errc::bad_version);
      EXPECT_EQ(create("/n").has_value(), actual == expected);
    }
  }
}

TEST_F(conditions, a_guard_rejects_a_write_to_a_recreated_znode_with_the_same_version) {
  const recipes::tree_guard guard("/n", "u1");
  EXPECT_TRUE(recipes::tree_guard::is_guard_name(node_name(guard.path())));
  ASSERT_TRUE(create(guard.path(), {}, guard.creation({}).options));
  EXPECT_TRUE(commit(guard.begin().check("/n", 0)));
  EXPECT_FALSE(guard.is_gone(commit(guard.begin().check("/other")).error()));
  ASSERT_TRUE(commit(transaction().remove(guard.path()).remove("/n").create("/n")));
  EXPECT_TRUE(guard.is_gone(commit(guard.begin().set("/n", "stale", 0)).error()));
}

}  // namespace
}  // namespace zkr::testing::of_conditions
