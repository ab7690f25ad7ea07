#include <gmock/gmock.h>

#include <algorithm>
#include <deque>
#include <random>

#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/timer.hpp"

// The speed and the fairness of a semaphore with many users, in virtual time.
namespace zkr::testing::semaphore_crowd_sim_test {

using namespace std::chrono_literals;

constexpr duration round_trip = 10ms;

struct request_counter final : observer {
  int all = 0;
  int listings = 0;
  int writes = 0;
  int reports = 0;
  void on_machine_step(const recipes::machine_step& step) override {
    all += step.answered.empty() ? 0 : 1;
    listings += step.answered == "list" ? 1 : 0;
    writes += step.answered == "set" ? 1 : 0;
  }
  void on_background_error(const error& /*problem*/) override { ++reports; }
};

struct user {
  simulation::process* process = nullptr;
  client& zk;
  permit held = {};
  int turns = 0;
  timer pause{zk};
};

struct semaphore_crowd : ::testing::Test {
  simulation world{{.least_latency = round_trip / 2, .most_latency = round_trip / 2}};
  std::shared_ptr<request_counter> requests = std::make_shared<request_counter>();
  semaphore_options options{.path = "/s", .permits = 100, .id = "me"};
  std::deque<client> clients;
  std::deque<user> users;
  std::mt19937 random{1};
  int turns = 0;

  void TearDown() override {
    for (auto& zk : clients) zk.close();
    world.run_for(1s);
  }

  user& add() {
    auto& process = world.add_process();
    clients.push_back(process.connect({.session_timeout = 10s, .observer = requests}).value());
    users.push_back({&process, clients.back()});
    return users.back();
  }
  /// Returns connected users, which have a client each or share one.
  std::vector<user*> add(int count, bool share_client = false) {
    std::vector<user*> added{&add()};
    while (std::ssize(added) < count) {
      share_client ? users.push_back({added.front()->process, added.front()->zk}) : void(add());
      added.push_back(&users.back());
    }
    world.run_for(1s);
    return added;
  }
  void acquire(user& one, std::int32_t count = 1, bool keeps = true) {
    const auto then = [this, &one, keeps](result<permit> got) {
      if (!got) return;  // the end of the test
      ++turns;
      if (keeps) one.held = *std::move(got);
    };
    semaphore(one.zk, options).async_acquire(then, {}, count);
  }
  /// Adds a user that holds these permits or waits for them.
  user& join(std::int32_t count = 1) {
    auto& one = add();
    acquire(one, count);
    world.run_for(200ms);
    return one;
  }
  bool try_acquire(user& one) {
    semaphore pool(one.zk, options);
    return wait_for<maybe<permit>>(world, [&](auto done) { pool.async_try_acquire(std::move(done)); })->has_value();
  }
  /// Acquires and releases in a loop, with holds of `usual` on average.
  void take_turns(user& one, duration usual) {
    semaphore(one.zk, options).async_acquire([this, &one, usual](result<permit> got) {
      if (!got) return;
      one.held = *std::move(got);
      ++turns;
      ++one.turns;
      EXPECT_LE(holders(), options.permits);
      one.pause.async_wait_for(usual * (50 + random() % 101) / 100, [this, &one, usual](const result<void>& over) {
        one.held = {};
        if (over) take_turns(one, usual);
      });
    });
  }
  void create(const std::string& stem) {
    auto& zk = clients.front();
    wait_for<created>(world, [&](auto done) {
      zk.async_create(stem, "", {.mode = create_mode::ephemeral_sequential}, std::move(done));
    }).value();
  }

  [[nodiscard]] std::ptrdiff_t holders() const {
    return std::ranges::count_if(users, [](const user& one) { return one.held.held(); });
  }
  void start_counting() {
    world.run_for(1s);
    *requests = {};
    turns = 0;
  }
  [[nodiscard]] std::int64_t round_trips_until(int wanted_turns) {
    const auto began = world.now();
    EXPECT_TRUE(world.run_until([&] { return turns >= wanted_turns; }));
    return (world.now() - began) / round_trip;
  }
  /// Queues the waiters behind one holder of all permits, which then releases them.
  void release_all_to(const std::vector<user*>& waiters, bool they_keep = true) {
    auto& holder = join(options.permits);
    for (auto* const one : waiters) acquire(*one, 1, they_keep);
    start_counting();
    ASSERT_EQ(holders(), 1);
    holder.held = {};
  }
};

// ---- speed ----------------------------------------------------------------------------------------------------------

/// The parameter says whether the users share one client.
struct semaphore_crowd_of : semaphore_crowd, ::testing::WithParamInterface<bool> {};

TEST_P(semaphore_crowd_of, takes_free_permits_together) {
  join().held = {};
  const auto crowd = add(100, GetParam());
  start_counting();
  for (auto* const one : crowd) acquire(*one);
  EXPECT_LE(round_trips_until(100), 10);
  EXPECT_EQ(requests->writes, 0);
}

TEST_P(semaphore_crowd_of, takes_free_permits_together_if_they_are_too_few) {
  join().held = {};
  const auto crowd = add(150, GetParam());
  start_counting();
  for (auto* const one : crowd) acquire(*one);
  EXPECT_LE(round_trips_until(100), 20);
  world.run_for(1s);
  EXPECT_TRUE(std::all_of(crowd.begin(), crowd.begin() + 100, [](const user* one) { return one->held.held(); }));
  EXPECT_EQ(holders(), 100);
}

TEST_P(semaphore_crowd_of, takes_released_permits_together) {
  release_all_to(add(100, GetParam()));
  EXPECT_LE(round_trips_until(100), 20);
  world.run_for(1s);
  EXPECT_LE(requests->all, 100 * 15);
}

TEST_P(semaphore_crowd_of, is_woken_by_a_holder_that_releases_at_once) {
  release_all_to(add(100, GetParam()), false);
  EXPECT_LE(round_trips_until(100), 20);
}

INSTANTIATE_TEST_SUITE_P(Users, semaphore_crowd_of, ::testing::Bool(),
                         [](const auto& of) { return of.param ? "one_client" : "many_clients"; });

TEST_F(semaphore_crowd, on_one_client_shares_its_listings) {
  options.permits = 300;
  join().held = {};
  const auto crowd = add(300, true);
  start_counting();
  for (auto* const one : crowd) acquire(*one);
  EXPECT_LE(round_trips_until(300), 10);
  EXPECT_LE(requests->listings, 120) << "only the first 32 contenders list for themselves";
}

TEST_F(semaphore_crowd, keeps_the_permits_in_use_if_it_has_more_users_than_permits) {
  options.permits = 50;
  const auto crowd = add(100);
  for (auto* const one : crowd) take_turns(*one, 200ms);
  start_counting();
  world.run_for(3s);
  EXPECT_GE(turns, 3 * 150) << "250 per second would use all permits all the time";
  EXPECT_LE(requests->all, turns * 20);
  for (const auto* const one : crowd) EXPECT_GE(one->turns, 4);
}

TEST_F(semaphore_crowd, has_one_waiter_that_watches_the_leases) {
  options.permits = 10;
  join(10);
  for (int i = 0; i < 10; ++i) join();
  EXPECT_THAT(world.watches(), ::testing::Contains("/s/leases").Times(1));
}

TEST_F(semaphore_crowd, of_four_with_plenty_of_permits_never_waits) {
  for (auto* const one : add(4)) take_turns(*one, 1ms);
  start_counting();
  world.run_for(1s);
  EXPECT_GE(turns, 4 * 30) << "three round trips for a turn";
  EXPECT_LE(requests->all, turns * 9);
  EXPECT_EQ(requests->writes, 0);
}

TEST_F(semaphore_crowd, is_served_one_by_one_if_the_acl_forbids_the_wake_up) {
  options.acl = {{perms::read, "world", "anyone"}};
  release_all_to(add(100));
  EXPECT_LE(round_trips_until(100), 210);
  EXPECT_GT(requests->writes, 0);
  EXPECT_LE(requests->writes, 100) << "a wake-up ends at its first rejected write";
  EXPECT_EQ(requests->reports, 0);
}

TEST_F(semaphore_crowd, keeps_the_data_of_the_znodes_that_wake_it) {
  const auto crowd = add(30);
  release_all_to(crowd);
  for (std::size_t i = 20; i < crowd.size(); ++i) crowd[i]->process->pause();
  world.run_for(1s);
  int rewritten = 0;
  for (const auto& path : world.nodes("/s/locks/")) {
    const auto znode = world.find(path).value();
    EXPECT_EQ(znode.data, "me");
    EXPECT_LE(znode.stat.version, 1);
    rewritten += znode.stat.version;
  }
  EXPECT_EQ(rewritten, 8) << "no waiter watches the last two";
  for (std::size_t i = 20; i < crowd.size(); ++i) crowd[i]->process->resume();
}

// ---- fairness -------------------------------------------------------------------------------------------------------

TEST_F(semaphore_crowd, leaves_a_slow_waiter_its_permits_but_uses_the_others) {
  options.permits = 5;
  auto& holder = join(5);
  auto& first = join();
  auto& slow = join(2);
  slow.process->pause();
  holder.held = {};
  world.run_for(200ms);
  ASSERT_TRUE(first.held.held());
  EXPECT_TRUE(join().held.held());
  EXPECT_TRUE(try_acquire(add()));
  world.run_for(200ms);
  EXPECT_TRUE(join().held.held());
  EXPECT_FALSE(try_acquire(add()));
  world.run_for(200ms);
  EXPECT_FALSE(join().held.held());
  slow.process->resume();
  world.run_for(200ms);
  EXPECT_TRUE(slow.held.held());
}

TEST_F(semaphore_crowd, obeys_the_lower_number_of_an_earlier_waiter) {
  options.permits = 2;
  auto& holder = join(2);
  auto& first = join();
  auto& slow = join();
  slow.process->pause();
  options.permits = 10;
  holder.held = {};
  world.run_for(200ms);
  first.held = {};
  EXPECT_TRUE(join().held.held());
  EXPECT_FALSE(join().held.held()) << "the slow waiter needs one of the first two leases";
  slow.process->resume();
  world.run_for(200ms);
  EXPECT_TRUE(slow.held.held());
}

TEST_F(semaphore_crowd, obeys_the_lower_number_of_a_holder_before_it_overtakes) {
  options.permits = 2;
  join();
  options.permits = 10;
  auto& holder = join();
  auto& first = join();
  auto& slow = join();
  slow.process->pause();
  holder.held = {};
  world.run_for(200ms);
  first.held = {};
  EXPECT_FALSE(join().held.held());
  slow.process->resume();
  world.run_for(200ms);
  EXPECT_TRUE(slow.held.held());
}

TEST_F(semaphore_crowd, creates_no_lease_behind_curators_waiter_which_counts_the_children) {
  options.permits = 2;
  auto& holder = join();
  join();
  create("/s/locks/_c_6f1c2a7e-31d4-4b8a-9c55-0d2e7a41b9f3-lock-");
  create("/s/leases/_c_0b7d9e52-8c3f-4e61-a2d7-5f90c4e8a163-lease-");
  join();
  holder.held = {};
  world.run_for(1s);
  EXPECT_THAT(world.nodes("/s/leases/"), ::testing::SizeIs(2));
}

TEST_F(semaphore_crowd, waits_behind_contenders_that_do_not_say_what_they_want) {
  join();
  for (const char* name : {"_c_6f1c2a7e-31d4-4b8a-9c55-0d2e7a41b9f3-lock-", "3fa__lock__", "_c_1-0of100-lock-"}) {
    create(std::string("/s/locks/") + name);
    const auto theirs = world.nodes("/s/locks/").front();
    const auto& waiter = join();
    EXPECT_FALSE(waiter.held.held()) << name;
    clients.front().async_remove(theirs, any_version, [](const result<void>&) {});
    world.run_for(200ms);
    EXPECT_TRUE(waiter.held.held()) << name;
  }
}

}  // namespace zkr::testing::semaphore_crowd_sim_test
