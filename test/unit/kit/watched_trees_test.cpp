#include "kit/watched_trees.hpp"

#include <gtest/gtest.h>

namespace zkr::recipes {
namespace {

TEST(watched_trees, keeps_one_owner_for_each_root_until_it_is_released) {
  watched_trees trees;
  const auto first = trees.owner_of("/a");
  const auto second = trees.owner_of("/a/b");
  EXPECT_EQ(trees.owner_of("/a").lock(), first.lock());

  EXPECT_EQ(trees.release_next(), "/a");
  EXPECT_TRUE(first.expired());
  EXPECT_FALSE(second.expired());
  EXPECT_EQ(trees.release_next(), "/a/b");
  EXPECT_TRUE(second.expired());
  EXPECT_FALSE(trees.release_next());
}

TEST(watched_trees, aborts_if_a_finished_machine_sets_a_watch) {
  watched_trees trees;
  EXPECT_FALSE(trees.release_next());
  EXPECT_DEATH((void)trees.owner_of("/a"), "releasing_");
}

}  // namespace
}  // namespace zkr::recipes
