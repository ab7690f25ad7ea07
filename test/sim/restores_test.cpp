#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <ostream>
#include <string>

#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// What a client has to check again after a reconnect, because no watch reports it.
namespace zkr::testing::restores_test {
namespace {

using namespace std::chrono_literals;

/// Tells whether the grant is held. It owns the grant.
using held_flag = std::function<bool()>;

template <typename Grant>
handler<Grant> store_in(held_flag& held) {
  return [&held](result<Grant> got) {
    if (got) held = [kept = std::make_shared<Grant>(*std::move(got))] { return kept->held(); };
  };
}

void lock(const client& zk, held_flag& held) { mutex(zk, {.path = "/r"}).async_acquire(store_in<held_lock>(held)); }
void write_lock(const client& zk, held_flag& held) {
  shared_mutex(zk, {.path = "/r"}).async_acquire(store_in<held_lock>(held));
}
void read_lock(const client& zk, held_flag& held) {
  shared_mutex(zk, {.path = "/r"}).async_acquire_shared(store_in<held_lock>(held));
}
void take_permit(const client& zk, held_flag& held) {
  semaphore(zk, {.path = "/r", .permits = 1}).async_acquire(store_in<permit>(held));
}
void lead(const client& zk, held_flag& held) {
  leader_election(zk, {.path = "/r", .id = "x"}).async_campaign(store_in<leadership>(held));
}
void lead_by_rank(const client& zk, held_flag& held) {
  leader_election(zk, {.path = "/r", .id = "x", .priority = 1}).async_campaign(store_in<leadership>(held));
}

struct rivals {
  const char* name;
  void (*first)(const client&, held_flag&);
  void (*second)(const client&, held_flag&);

  friend std::ostream& operator<<(std::ostream& to, const rivals& these) { return to << these.name; }
};

struct two_clients {
  simulation world;
  simulation::process& early = world.add_process();
  simulation::process& late = world.add_process();
  client one = early.connect({.session_timeout = 4s}).value();
  client other = late.connect({.session_timeout = 4s}).value();

  /// The first client's session expires during a pause, so that it never hears of the expiry which the restore undoes.
  void expire_the_first_until(const std::function<bool()>& replaced) {
    const auto snapshot = world.take_snapshot();
    early.pause();
    ASSERT_TRUE(world.run_until(replaced));
    world.restore_snapshot(snapshot);
    early.resume();
    world.run_for(3s);
  }
};

struct restored_queue : ::testing::TestWithParam<rivals>, two_clients {
  held_flag first;
  held_flag between;
  held_flag second;
};

TEST_P(restored_queue, a_holder_gives_way_to_a_predecessor_that_has_returned) {
  GetParam().first(one, first);
  ASSERT_TRUE(world.run_until([&] { return first != nullptr; }));
  GetParam().second(other, second);
  world.run_for(1s);
  const auto snapshot = world.take_snapshot();
  early.pause();
  ASSERT_TRUE(world.run_until([&] { return second != nullptr; }));
  world.restore_snapshot(snapshot);
  world.run_for(2s);
  EXPECT_EQ(other.session().state, session_state::connected);
  EXPECT_FALSE(second());
  early.resume();
}

TEST_P(restored_queue, a_waiter_whose_znode_is_gone_joins_again) {
  GetParam().first(one, first);
  ASSERT_TRUE(world.run_until([&] { return first != nullptr; }));
  GetParam().first(one, between);
  GetParam().second(one, between);
  world.run_for(1s);
  const auto snapshot = world.take_snapshot();
  GetParam().second(other, second);
  world.run_for(1s);
  const auto znodes = world.nodes("/r").size();
  world.restore_snapshot(snapshot);
  world.run_for(3s);
  EXPECT_EQ(world.nodes("/r").size(), znodes);
}

TEST_P(restored_queue, a_holder_keeps_its_grant_after_an_ordinary_reconnect) {
  GetParam().second(one, first);
  ASSERT_TRUE(world.run_until([&] { return first != nullptr; }));
  GetParam().first(other, second);
  world.run_for(1s);
  world.drop_connections(early);
  world.run_for(5s);
  EXPECT_TRUE(first());
  EXPECT_EQ(second, nullptr);
}

INSTANTIATE_TEST_SUITE_P(each_recipe, restored_queue,
                         ::testing::Values(rivals{"mutex", lock, lock}, rivals{"writers", write_lock, write_lock},
                                           rivals{"reader", write_lock, read_lock},
                                           rivals{"writer", read_lock, write_lock},
                                           rivals{"semaphore", take_permit, take_permit},
                                           rivals{"election", lead, lead},
                                           rivals{"ranked_election", lead_by_rank, lead_by_rank}),
                         [](const auto& of) { return of.param.name; });

struct after_a_reconnect : ::testing::Test, two_clients {
  registration keep(const client& zk) {
    const auto start = [&](auto done) { persistent_node(zk, {.path = "/n"}).async_start(std::move(done)); };
    return wait_for<registration>(world, start).value();
  }
};

TEST_F(after_a_reconnect, a_registration_notices_that_an_earlier_owner_has_its_path_again) {
  const auto first = keep(one);
  std::optional<registration> second;
  persistent_node(other, {.path = "/n"}).async_start([&](result<registration> got) {
    second = std::move(got).value();
  });
  expire_the_first_until([&] { return second.has_value(); });
  const auto is_present = [](const registration& it) { return it.status().presence == presence::present; };
  const auto owner = world.find("/n")->stat.ephemeral_owner;
  EXPECT_EQ(is_present(first), owner == one.session().id);
  EXPECT_EQ(is_present(*second), owner == other.session().id);
}

TEST_F(after_a_reconnect, a_refresh_shows_the_latest_data_whichever_request_is_throttled) {
  auto kept = keep(other);
  node_cache cache(one, {.path = "/n"});
  wait_for<void>(world, [&](auto done) { cache.async_start(std::move(done)); }).value();
  for (std::size_t skip = 0; skip < 4; ++skip) {
    const auto data = std::to_string(skip);
    world.throttle_requests(early, 1, skip);
    world.drop_connections(early);
    wait_for<void>(world, [&](auto done) { kept.async_set_data(data, std::move(done)); }).value();
    wait_for<void>(world, [&](auto done) { cache.async_refresh(std::move(done)); }).value();
    const auto now = cache.snapshot();
    EXPECT_EQ(now.node->data, data);
  }
}

TEST_F(after_a_reconnect, a_watch_fires_before_a_read_shows_the_change_whichever_request_is_throttled) {
  auto kept = keep(other);
  for (std::size_t skip = 0; skip < 4; ++skip) {
    const auto fired = std::make_shared<bool>(false);
    const auto note = [fired](const watch_event& event) { *fired = event.type == watch_event_type::data_changed; };
    wait_for<node>(world, [&](auto done) { one.async_get("/n", std::move(done), {.watch = note}); }).value();
    const auto data = std::to_string(skip);
    early.refuse(0, true);
    world.drop_connections(early);
    wait_for<void>(world, [&](auto done) { kept.async_set_data(data, std::move(done)); }).value();
    world.throttle_requests(early, 1, skip);
    early.refuse(0, false);
    std::optional<bool> fired_first;
    one.async_get("/n", [&](const result<node>& got) { fired_first = !got || *fired; });
    ASSERT_TRUE(world.run_until([&] { return fired_first.has_value(); }));
    EXPECT_EQ(fired_first, true) << skip;
    world.run_for(2s);
    world.throttle_requests(early, 0);
  }
}

TEST(unreadable_holder, keeps_a_writer_out_when_it_downgrades_at_any_moment) {
  using enum server_compatibility;
  for (const auto profile : {apache_3_8, apache_3_9}) {
    for (const bool from_the_start : {false, true}) {
      for (duration delay{}; delay < 24s; delay += 700ms) {
        simulation world({.compatibility = profile});
        client one = world.add_process()
                         .connect({.session_timeout = 4s, .auth = {{"digest", "ann:x"}}, .default_acl = open_acl()})
                         .value();
        const client other = world.add_process().connect({.session_timeout = 4s}).value();
        shared_mutex first(one, {.path = "/r"});
        const auto held = wait_for<held_lock>(world, [&](auto done) { first.async_acquire(std::move(done)); }).value();
        const auto hide = [&] {
          wait_for<void>(world, [&](auto done) {
            one.async_set_acl(held.path(), creator_all_acl(), any_version, std::move(done));
          }).value();
        };
        held_flag second;
        if (from_the_start) hide();
        write_lock(other, second);
        world.run_for(100ms + delay);
        if (!from_the_start) hide();
        wait_for<void>(world, [&](auto done) { first.async_downgrade(held, std::move(done)); }).value();
        world.run_for(30s);
        ASSERT_TRUE(held.held());
        ASSERT_EQ(second, nullptr) << to_string(profile) << ' ' << from_the_start << ' ' << delay.count();
      }
    }
  }
}

}  // namespace
}  // namespace zkr::testing::restores_test
