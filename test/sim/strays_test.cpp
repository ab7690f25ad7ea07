#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/wait_for.hpp"
#include "zkrecipes/idempotent.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// The servers return to a snapshot while the session survives, so znodes that the client has deleted exist again.
namespace zkr::testing {
namespace strays_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct problem_recorder final : observer {
  void on_background_error(const error& problem) override { problems.push_back(problem.message()); }
  std::vector<std::string> problems;
};

struct restorable {
  explicit restorable(simulation_options how = {}) : world(std::move(how)) {}

  held_lock acquire(const std::string& path = "/lock") {
    return wait_for<held_lock>(world, [&](auto done) { mutex(zk, {.path = path}).async_acquire(std::move(done)); })
        .value();
  }
  leadership lead() {
    return wait_for<leadership>(
               world, [&](auto done) { claim_election(zk, {.path = "/controller"}).async_campaign(std::move(done)); })
        .value();
  }
  registration keep(const std::string& path) {
    return wait_for<registration>(world,
                                  [&](auto done) { persistent_node(zk, {.path = path}).async_start(std::move(done)); })
        .value();
  }
  std::string create(const std::string& path, create_mode mode = create_mode::ephemeral) {
    return wait_for<created>(world, [&](auto done) { zk.async_create(path, "", {.mode = mode}, std::move(done)); })
        .value()
        .path;
  }
  void remove(const std::string& path) {
    wait_for<void>(world, [&](auto done) { zk.async_remove(path, any_version, std::move(done)); }).value();
  }
  /// Returns a snapshot that has `held`, and gives that up afterwards.
  template <typename Held>
  std::size_t snapshot_with(Held held) {
    const auto snapshot = world.take_snapshot();
    held = {};
    world.run_for(1s);
    return snapshot;
  }
  void restore(std::size_t snapshot) {
    const auto session = zk.session().id;
    world.restore_snapshot(snapshot);
    world.run_for(3s);
    EXPECT_EQ(zk.session().id, session);
  }

  simulation world;
  simulation::process& process = world.add_process();
  std::shared_ptr<problem_recorder> heard = std::make_shared<problem_recorder>();
  client zk = process.connect({.session_timeout = 4s, .observer = heard}).value();
};

struct strays : ::testing::Test, restorable {};

TEST(strays_on_each_server, are_deleted_from_few_directories_and_from_many) {
  using enum server_compatibility;
  for (const auto profile : {apache_3_5, apache_3_8, apache_3_9}) {
    for (const int locks : {1, 20}) {
      SCOPED_TRACE(std::string(to_string(profile)) + ", locks: " + std::to_string(locks));
      restorable at({.servers = 3, .compatibility = profile});
      std::vector<held_lock> held;
      held.reserve(static_cast<std::size_t>(locks));
      for (int i = 0; i < locks; ++i) held.push_back(at.acquire("/locks/" + std::to_string(i)));
      const auto kept = at.acquire("/kept");
      const auto snapshot = at.world.take_snapshot();
      held.clear();
      at.world.run_for(1s);
      at.restore(snapshot);
      for (const auto& path : at.world.nodes("/locks/"))
        EXPECT_EQ(at.world.find(path)->stat.ephemeral_owner, 0) << path;
      EXPECT_TRUE(kept.held());
      // Only a client with many directories asks Apache 3.5 for getEphemerals.
      EXPECT_EQ(at.zk.session().connection, profile == apache_3_5 && locks == 20 ? 3U : 2U);
    }
  }
}

TEST_F(strays, do_not_make_a_contender_wait_behind_itself) {
  restore(snapshot_with(acquire()));
  const auto again = acquire();
  EXPECT_THAT(world.nodes("/lock/"), ElementsAre(again.path()));
}

TEST_F(strays, at_a_fixed_path_are_deleted) {
  restore(snapshot_with(keep("/node")));
  EXPECT_FALSE(world.find("/node"));
}

TEST_F(strays, are_deleted_although_a_recipe_has_created_their_path_again) {
  const auto snapshot = snapshot_with(lead());
  auto second = lead();
  restore(snapshot);
  EXPECT_FALSE(second.held());
  second = {};
  EXPECT_TRUE(lead().held());
}

TEST_F(strays, include_a_znode_that_another_client_has_deleted) {
  auto first = lead();
  const auto snapshot = world.take_snapshot();
  auto other = world.add_process().connect().value();
  other.async_remove("/controller", any_version, nullptr);
  ASSERT_TRUE(world.run_until([&] { return !first.held(); }));
  first = {};
  world.run_for(1s);
  restore(snapshot);
  EXPECT_FALSE(world.find("/controller"));
}

TEST_F(strays, never_include_the_ephemeral_znodes_of_the_application) {
  (void)snapshot_with(keep("/node"));
  auto lock = acquire();
  const std::vector<std::string> deleted{create("/node"), create("/lock/mine-", create_mode::ephemeral_sequential)};
  const std::vector<std::string> kept{create(lock.path() + "-note"), create("/lock/kept")};
  const auto snapshot = snapshot_with(std::move(lock));
  for (const auto& path : deleted) remove(path);
  restore(snapshot);
  for (const auto& path : deleted) EXPECT_TRUE(world.find(path)) << path;
  for (const auto& path : kept) EXPECT_TRUE(world.find(path)) << path;
  EXPECT_EQ(world.nodes("/lock/").size(), 3U);
}

TEST_F(strays, never_include_a_znode_that_another_session_has_at_their_path) {
  (void)snapshot_with(keep("/node"));
  auto other = world.add_process().connect().value();
  other.async_create("/node", "", {.mode = create_mode::ephemeral}, nullptr);
  world.run_for(1s);
  restore(world.take_snapshot());
  EXPECT_TRUE(world.find("/node"));
}

TEST_F(strays, never_include_the_znodes_of_the_process_whose_session_was_resumed) {
  const auto inherited = acquire();
  const auto ticket = zk.ticket().value();
  process.restart();
  zk = process.connect({.session_timeout = 4s, .resume = ticket}).value();
  zk.adopt_session();
  mutex(zk, {.path = "/lock"}).async_acquire([](const result<held_lock>&) {}, {.timeout = 1s});
  world.run_for(2s);
  restore(world.take_snapshot());
  EXPECT_THAT(world.nodes("/lock/"), ElementsAre(inherited.path()));
}

TEST_F(strays, that_may_not_be_deleted_are_reported_once) {
  auto lock = acquire();
  const auto set_acl = [&](const acl_list& acl) {
    wait_for<void>(world, [&](auto done) { zk.async_set_acl("/lock", acl, any_version, std::move(done)); }).value();
  };
  set_acl({{perms::read | perms::admin, "world", "anyone"}});
  const auto snapshot = world.take_snapshot();
  set_acl(open_acl());
  (void)snapshot_with(std::move(lock));
  restore(snapshot);
  EXPECT_THAT(heard->problems, ElementsAre(HasSubstr("no_auth (no recipe uses this znode")));
}

enum class fault : std::uint8_t { lost_request, lost_reply, throttled };

/// Runs `story(at, inject)` with each fault at each of the first `steps` requests that follow `inject()`.
template <typename Story>
void with_each_fault(std::size_t steps, Story story) {
  for (const auto kind : {fault::lost_request, fault::lost_reply, fault::throttled}) {
    for (std::size_t step = 0; step < steps; ++step) {
      SCOPED_TRACE("fault " + std::to_string(static_cast<int>(kind)) + " at request " + std::to_string(step));
      restorable at;
      story(at, [&] {
        if (kind == fault::lost_request) at.world.lose_next_request(at.process, step);
        if (kind == fault::lost_reply) at.world.lose_next_reply(at.process, step);
        if (kind == fault::throttled) at.world.throttle_requests(at.process, 1, step);
      });
    }
  }
}

TEST(strays_with_faults, are_deleted_whichever_request_of_the_search_fails) {
  with_each_fault(8, [](restorable& at, auto inject) {
    const auto snapshot = at.snapshot_with(at.acquire());
    inject();
    at.restore(snapshot);
    EXPECT_THAT(at.world.nodes("/lock/"), IsEmpty());
  });
}

TEST(strays_with_faults, are_deleted_whichever_request_of_their_recipe_has_failed) {
  with_each_fault(8, [](restorable& at, auto inject) {
    inject();
    at.restore(at.snapshot_with(at.acquire()));
    EXPECT_THAT(at.world.nodes("/lock/"), IsEmpty());
  });
  with_each_fault(10, [](restorable& at, auto inject) {
    inject();
    at.restore(at.snapshot_with(at.lead()));
    EXPECT_FALSE(at.world.find("/controller"));
  });
}

TEST(strays_with_faults, are_deleted_after_two_lost_creates_of_their_recipe) {
  with_each_fault(8, [](restorable& at, auto inject) {
    (void)at.snapshot_with(at.acquire());
    at.world.lose_next_request(at.process);
    std::optional<held_lock> held;
    mutex(at.zk, {.path = "/lock"}).async_acquire([&](result<held_lock> got) { held = std::move(got).value(); });
    ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::suspended; }));
    inject();
    ASSERT_TRUE(at.world.run_until([&] { return held.has_value(); }));
    at.restore(at.snapshot_with(*std::move(held)));
    EXPECT_THAT(at.world.nodes("/lock/"), IsEmpty());
  });
}

TEST(strays_with_faults, never_include_a_znode_whose_create_has_lost_its_reply) {
  with_each_fault(10, [](restorable& at, auto inject) {
    (void)at.snapshot_with(at.acquire());
    (void)at.snapshot_with(at.lead());
    inject();
    const auto lock = at.acquire();
    const auto leader = at.lead();
    at.world.drop_connections(at.process);
    at.world.run_for(3s);
    EXPECT_TRUE(lock.held());
    EXPECT_TRUE(leader.held());
  });
}

TEST(strays_with_faults, are_not_confused_with_a_znode_that_replaces_them_during_the_search) {
  for (duration delay = 0ms; delay < 30ms; delay += 500us) {
    SCOPED_TRACE(delay.count());
    restorable at;
    const auto snapshot = at.snapshot_with(at.keep("/node"));
    at.world.restore_snapshot(snapshot);
    ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().connection == 2; }));
    at.world.run_for(delay);
    at.zk.async_remove("/node", any_version, nullptr);
    at.create("/node");
    at.world.run_for(1s);
    EXPECT_TRUE(at.world.find("/node"));
  }
}

// ---- transactions that a recipe commits for the application ----

enum class carrier : std::uint8_t { publish, finish, idempotent_commit, commit_once };

/// A custom recipe that does not say whose writes it commits.
struct custom_commit final : recipes::settled_machine {
  explicit custom_commit(transaction all) : settled_machine("custom", "/"), writes(std::move(all)) {}
  void begin() override {
    writes.create("/marker-" + uuid(), "", {.mode = create_mode::ephemeral});
    commit_once(writes, [this](recipes::settled<recipes::committed> how) { how ? succeed() : fail(how.error()); });
  }
  transaction writes;
};

/// Commits `writes`, and calls `inject` just before. Returns false if the call has failed.
template <typename Inject>
bool commit_through(carrier how, restorable& at, const transaction& writes, Inject inject) {
  auto& world = at.world;
  work_queue queue(at.zk, {.path = "/queue"});
  claimed_task task;
  if (how == carrier::finish) {
    wait_for<std::int64_t>(world, [&](auto done) { queue.async_put("task", std::move(done)); }).value();
    task = wait_for<claimed_task>(world, [&](auto done) { queue.async_take(std::move(done)); }).value();
  }
  inject();
  if (how == carrier::publish) {
    change_notifications changes(at.zk, {.path = "/changes"});
    return wait_for<std::int64_t>(world, [&](auto done) { changes.async_publish("", writes, std::move(done)); })
        .has_value();
  }
  if (how == carrier::idempotent_commit) {
    return wait_for<recipes::committed>(world,
                                        [&](auto done) { async_idempotent_commit(at.zk, writes, {}, std::move(done)); })
        .has_value();
  }
  const auto start = [&](handler<void> done) {
    if (how == carrier::finish) return task.async_finish(writes, std::move(done));
    recipes::run_machine(at.zk, std::make_unique<custom_commit>(writes), std::move(done), {});
  };
  return wait_for<void>(world, start).has_value();
}

TEST(strays_with_faults, never_include_a_sequential_znode_that_a_recipe_has_created_for_the_application) {
  transaction offer;
  offer.create("/offer-", "", {.mode = create_mode::ephemeral_sequential});
  for (const auto how : {carrier::publish, carrier::finish, carrier::idempotent_commit, carrier::commit_once}) {
    SCOPED_TRACE(static_cast<int>(how));
    with_each_fault(3, [&](restorable& at, auto inject) {
      ASSERT_TRUE(commit_through(how, at, offer, [] {}));
      const bool was_applied = commit_through(how, at, offer, inject);  // idempotent_commit() reports `throttled`.
      ASSERT_TRUE(commit_through(how, at, offer, [] {}));
      at.world.run_for(10s);
      EXPECT_EQ(at.world.nodes("/offer-").size(), was_applied ? 3U : 2U);
    });
  }
}

TEST(strays_after_a_restore, never_include_a_znode_that_a_recipe_has_created_for_the_application) {
  transaction writes;
  writes.create_with_stat("/first", "", {.mode = create_mode::ephemeral});
  writes.create("/second", "", {.mode = create_mode::ephemeral});
  for (const auto how : {carrier::publish, carrier::finish, carrier::idempotent_commit}) {
    SCOPED_TRACE(static_cast<int>(how));
    restorable at;
    ASSERT_TRUE(commit_through(how, at, writes, [] {}));
    const auto snapshot = at.world.take_snapshot();
    for (const char* path : {"/first", "/second"}) at.remove(path);
    at.restore(snapshot);
    for (const char* path : {"/first", "/second"}) EXPECT_TRUE(at.world.find(path)) << path;
  }
}

TEST_F(strays, never_include_one_of_several_znodes_that_a_custom_recipe_creates_with_one_prefix) {
  struct offer final : recipes::settled_machine {
    offer() : settled_machine("offer", "/") {}
    void begin() override {
      const recipes::create_node one{"/offer-", "", {.mode = create_mode::ephemeral_sequential}};
      send_write(
          one, recipes::late_copy::accepted("It makes another offer."), [this] { succeed(); }, [this] { succeed(); });
    }
  };
  create("/connected");
  world.lose_next_reply(process);
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(wait_for<void>(
        world, [&](handler<void> done) { recipes::run_machine(zk, std::make_unique<offer>(), std::move(done), {}); }));
  }
  world.run_for(10s);
  EXPECT_EQ(world.nodes("/offer-").size(), 2U);
}

}  // namespace strays_test
}  // namespace zkr::testing
