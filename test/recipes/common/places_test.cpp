#include "recipes/support/with_server.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/multi_lock.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

// Where recipes have their nodes, or cannot have them.
namespace zkr::testing {
namespace {

using recipes_in_places = with_server;

TEST_F(recipes_in_places, no_recipe_writes_into_the_root_for_want_of_a_path) {
  const auto before = names_in("/");
  const auto refused = errc::invalid_path;
  EXPECT_EQ(code_of(mutex(one, {}).acquire()), refused);
  EXPECT_EQ(code_of(shared_mutex(one, {}).acquire_shared()), refused);
  EXPECT_EQ(code_of(semaphore(one, {.path = {}, .permits = 1}).acquire()), refused);
  EXPECT_EQ(code_of(multi_lock(one).add(mutex_options()).acquire()), refused);
  EXPECT_EQ(code_of(leader_election(one, {}).campaign()), refused);
  EXPECT_EQ(code_of(claim_election(one, {}).campaign()), refused);
  EXPECT_EQ(code_of(membership(one, {}).join("a")), refused);
  EXPECT_EQ(code_of(membership(one, {}).members()), refused);
  EXPECT_EQ(code_of(persistent_node(one, {}).start()), refused);
  EXPECT_EQ(code_of(service_discovery(one, {}).register_service({.name = "shop", .id = "1"})), refused);
  EXPECT_EQ(code_of(service_discovery(one, {}).instances("shop")), refused);
  EXPECT_EQ(code_of(barrier(one, {}).set()), refused);
  EXPECT_EQ(code_of(barrier(one, {}).wait()), refused);
  EXPECT_EQ(code_of(double_barrier(one, {.path = {}, .member_count = 1, .id = "a"}).enter()), refused);
  EXPECT_EQ(code_of(counter(one, {}).add(1)), refused);
  EXPECT_EQ(code_of(shared_value(one, {}).set("a")), refused);
  EXPECT_EQ(code_of(change_notifications(one, {}).publish("a")), refused);
  EXPECT_EQ(code_of(config_store(one, {}).replace({{"a", "b"}})), refused);
  const auto as_it_is = [](const std::string& data) -> result<std::string> { return data; };
  EXPECT_EQ(code_of(config_value<std::string>(one, {.path = {}, .parse = as_it_is}).start()), refused);
  EXPECT_EQ(code_of(node_cache(one, {}).start()), refused);
  EXPECT_EQ(code_of(tree_cache(one, {}).start()), refused);
  EXPECT_EQ(names_in("/"), before);
}

TEST_F(recipes_in_places, what_is_one_node_cannot_be_the_root) {
  EXPECT_EQ(code_of(barrier(one, {.path = "/"}).set()), errc::invalid_path);
  EXPECT_EQ(code_of(barrier(one, {.path = "/"}).wait()), errc::invalid_path);
  EXPECT_EQ(code_of(persistent_node(one, {.path = "/"}).start()), errc::invalid_path);
  EXPECT_EQ(code_of(claim_election(one, {.path = "/"}).campaign()), errc::invalid_path);
}

TEST_F(recipes_in_places, a_directory_may_be_the_root_that_a_client_has) {
  EXPECT_TRUE(mutex(one, {.path = "/"}).acquire());
  const auto joined = membership(one, {.path = "/"}).join("a");
  EXPECT_TRUE(joined);
  EXPECT_TRUE(two.exists("/a"));
}

}  // namespace
}  // namespace zkr::testing
