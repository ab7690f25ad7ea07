#include "zkrecipes/recipes/freshness.hpp"

#include <gtest/gtest.h>

#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::testing {
namespace {

TEST(Freshness, is_the_same_for_caches_and_groups_in_one_program) {
  tree_snapshot of_a_tree{.path = "/"};
  EXPECT_EQ(of_a_tree.state, freshness::suspended) << "before anything is known";
  EXPECT_EQ(member_list().freshness, of_a_tree.state);
  EXPECT_EQ(to_string(freshness::suspended), "suspended");
  EXPECT_EQ(to_string(freshness::fresh), "fresh");
}

}  // namespace
}  // namespace zkr::testing
