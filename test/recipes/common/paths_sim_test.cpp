#include <gmock/gmock.h>

#include "recipes/support/reporting_world.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// Which of the znodes that recipes create stay, and what the client reports about them.
namespace zkr::testing::paths_sim_test {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

struct recipe_paths : reporting_world {
  void use_each_lock(bool temporary) {
    (void)acquire(mutex(one, {.path = "/app/a/m", .temporary_path = temporary})).value();
    (void)acquire(shared_mutex(one, {.path = "/app/b/w", .temporary_path = temporary})).value();
    (void)acquire<permit>(semaphore(one, {.path = "/app/c/s", .temporary_path = temporary})).value();
    leader_election election(one, {.path = "/app/d/e", .temporary_path = temporary});
    (void)wait_for<leadership>(world, [&](auto done) { election.async_campaign(std::move(done)); }).value();
  }
  void lock(const std::string& path, bool temporary = false) {
    (void)acquire(mutex(one, {.path = path, .temporary_path = temporary})).value();
    world.run_for(10ms);
  }
  std::vector<std::string> what_stays() {
    world.run_for(5min);
    return world.nodes("/app/");
  }
};

TEST_F(recipe_paths, of_locks_and_elections_stay) {
  use_each_lock(false);
  EXPECT_THAT(what_stays(), UnorderedElementsAre("/app/a", "/app/a/m", "/app/b", "/app/b/w", "/app/c", "/app/c/s",
                                                 "/app/c/s/locks", "/app/c/s/leases", "/app/d", "/app/d/e"));
  EXPECT_THAT(reports->all, IsEmpty());
}

TEST_F(recipe_paths, that_are_temporary_go_and_their_ancestors_stay) {
  for (int round = 0; round < 2; ++round) {
    use_each_lock(true);
    EXPECT_THAT(what_stays(), UnorderedElementsAre("/app/a", "/app/b", "/app/c", "/app/d"));
  }
}

TEST_F(recipe_paths, of_registrations_stay) {
  persistent_node single(one, {.path = "/app/node/n"});
  membership group(one, {.path = "/app/group"});
  service_discovery services(one, {.base_path = "/app/services"});
  const auto a = wait_for<registration>(world, [&](auto done) { single.async_start(std::move(done)); }).value();
  const auto b = wait_for<registration>(world, [&](auto done) { group.async_join("a", "", std::move(done)); }).value();
  const auto c =
      wait_for<service_registration>(world, [&](auto done) {
        services.async_register_service({.name = "shop", .address = "10.0.0.1", .port = 80}, std::move(done));
      }).value();
  one.close();
  EXPECT_THAT(what_stays(), UnorderedElementsAre("/app/node", "/app/group", "/app/services", "/app/services/shop"));
}

TEST_F(recipe_paths, of_a_service_go_if_they_were_created_as_containers) {
  create("/app");
  create("/app/run-17", create_mode::container);
  service_discovery services(one, {.base_path = "/app"});
  const auto registered =
      wait_for<service_registration>(world, [&](auto done) {
        services.async_register_service({.name = "run-17", .address = "10.0.0.1", .port = 80}, std::move(done));
      }).value();
  one.close();
  EXPECT_THAT(what_stays(), IsEmpty());
}

TEST_F(recipe_paths, that_exist_as_containers_still_work) {
  create("/app", create_mode::container);
  create("/app/m", create_mode::container);
  lock("/app/m");
  EXPECT_THAT(what_stays(), IsEmpty());
  lock("/app/m");
  EXPECT_THAT(what_stays(), UnorderedElementsAre("/app/m"));
}

TEST_F(recipe_paths, are_reported_once_if_very_many_stay) {
  for (int i = 0; i < 2100; ++i) {
    // The ancestors of a temporary path count too.
    lock("/app/" + std::to_string(i) + (i % 2 == 0 ? "" : "/lock"), i % 2 != 0);
    ASSERT_EQ(reports->all.size(), i < 998 ? 0U : 1U) << i;
  }
  EXPECT_THAT(reports->all.front().message(), HasSubstr("temporary_path"));
}

TEST_F(recipe_paths, are_not_reported_if_they_are_temporary_or_the_application_deletes_them) {
  for (int i = 0; i < 1100; ++i) {
    lock("/app/temporary-" + std::to_string(i), true);
    lock("/app/" + std::to_string(i));
    remove("/app/" + std::to_string(i));
  }
  EXPECT_THAT(reports->all, IsEmpty());
}

TEST_F(recipe_paths, are_reported_once_when_half_of_their_sequence_numbers_are_used) {
  use_each_lock(false);
  world.run_for(1s);
  const std::vector<std::string> paths{"/app/a/m", "/app/b/w", "/app/c/s/locks", "/app/c/s/leases", "/app/d/e"};
  for (const auto& path : paths) ASSERT_TRUE(world.set_next_sequence(path, (1 << 30) - 1));
  use_each_lock(false);
  EXPECT_THAT(reports->all, IsEmpty());
  use_each_lock(false);
  use_each_lock(false);
  std::vector<std::string> reported;
  for (const auto& problem : reports->all) reported.emplace_back(problem.path());
  EXPECT_EQ(reported, paths);
}

}  // namespace zkr::testing::paths_sim_test
