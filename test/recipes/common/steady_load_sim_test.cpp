#include <gtest/gtest.h>

#include <list>
#include <set>

#include "recipes/support/distant_world.hpp"
#include "support/public_objects.hpp"

// Three distant clients use every recipe without a pause. Each has to make progress while the others go on.
namespace zkr::testing::steady_load_test {

using namespace std::chrono_literals;

struct user {
  void go_on() {
    if (is_busy) return;
    is_busy = true;
    object = {};
    object = kind.make(zk, id += 3);
    watching = object.observe([] {});
    object.start([this](const result<std::shared_ptr<void>>& got) {
      completed += got ? 1 : 0;
      is_busy = false;
    });
  }

  const object_kind& kind;
  operations zk;
  int id;
  used_object object = {};
  std::shared_ptr<void> watching = nullptr;
  bool is_busy = false;
  int completed = 0;
};

TEST(steady_load, starves_no_client_of_any_recipe_and_leaves_no_watch) {
  const auto kinds = public_objects();
  for (std::uint64_t seed = 0; seed < load_seeds(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    distant_world world(seed);
    std::list<client> clients;
    std::list<user> users;
    for (int id = 0; id < 3; ++id) {
      clients.push_back(world.add_process().connect().value());
      for (const auto& kind : kinds) users.push_back({kind, clients.back(), id});
    }
    const auto is_served = [](const user& one) { return one.completed >= 3; };
    for (const auto end = world.now() + 60s + 300 * world.round_trip;
         world.now() < end && !std::ranges::all_of(users, is_served);) {
      std::set<const object_kind*> waiting;
      for (const auto& one : users) {
        if (!is_served(one)) waiting.insert(&one.kind);
      }
      for (auto& one : users) {
        if (waiting.contains(&one.kind)) one.go_on();
      }
      world.run_for(world.round_trip / 4);
    }
    for (const auto& one : users) EXPECT_TRUE(is_served(one)) << one.kind.name << " has completed " << one.completed;
    ASSERT_TRUE(world.run_until([&] { return std::ranges::none_of(users, &user::is_busy); }));
    users.clear();
    world.run_for(30s);
    EXPECT_EQ(world.watches(), std::vector<std::string>());
  }
}

}  // namespace zkr::testing::steady_load_test
