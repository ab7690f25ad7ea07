#include <gtest/gtest.h>

#include "sim/ensemble_world.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// Write barriers after a reconnect to a server that lags: for a write whose reply was lost, and for a change that only a watch event
// has reported. A sync would not do, because a leader answers that of its own clients at once.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

/// A client of a follower, whose next reply is lost, and then of the leader, which is late from now on.
struct late_leader {
  ensemble_world at;  // some seeds begin at the leader
  member_client one{at.world, at.follower()};

  explicit late_leader(std::uint64_t seed) : at(seed) {
    one.process.use_servers({at.follower(), at.leader()});
    one.zk = one.process.connect({.session_timeout = 4s}).value();
    EXPECT_TRUE(at.wait_until([&] { return one.zk.session().state == session_state::connected; }));
    EXPECT_TRUE(one.create("/lock", {.mode = create_mode::container}));
    at.world.run_for(10ms);
    at.world.lag_server(at.leader(), 300ms);
    at.world.lose_next_reply(one.process);
  }
  [[nodiscard]] std::vector<std::string> contenders() const { return at.world.nodes("/lock/_c_"); }
};

TEST(sim_fence, lost_create_is_found_on_a_leader_that_is_late) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    late_leader in(seed);
    mutex lock(in.one.zk, {.path = "/lock"});
    const auto answer = in.one.begin<held_lock>([&](auto done) { lock.async_acquire(std::move(done)); });
    const auto made = in.one.end(answer);
    ASSERT_TRUE(made) << made.error().message();
    EXPECT_EQ(in.one.zk.session().connection, 2U);
    in.at.world.run_for(1s);
    EXPECT_EQ(in.contenders(), std::vector{made->path()});
  }
}

TEST(sim_fence, withdrawn_acquisition_leaves_nothing_on_a_leader_that_is_late) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    late_leader in(seed);
    mutex lock(in.one.zk, {.path = "/lock", .id = "one"});
    std::optional<errc> ended;
    lock.async_acquire([&](const result<held_lock>& got) { ended = got ? errc::ok : got.error().code(); },
                       {.timeout = 20ms});
    ASSERT_TRUE(in.at.wait_until([&] { return ended.has_value(); }));
    EXPECT_EQ(*ended, errc::timed_out);
    ASSERT_TRUE(in.at.wait_until([&] { return !in.contenders().empty(); }));
    EXPECT_TRUE(in.at.wait_until([&] { return in.contenders().empty(); }, 2s));
    EXPECT_EQ(in.one.zk.session().state, session_state::connected);
  }
}

/// A client has received a watch event for the deletion of /a, which the other follower has not applied yet.
struct told_client {
  ensemble_world at;
  member_client writer{at.world, at.leader()};
  member_client one{at.world, at.follower(0)};

  told_client() {
    one.process.use_servers({at.follower(0), at.follower(1)});
    one.process.refuse(at.follower(1), true);
    one.zk.close();
    one.zk = one.process.connect({.session_timeout = 4s}).value();
    EXPECT_TRUE(one.create("/a"));
    at.world.run_for(10ms);
    const auto fired = std::make_shared<bool>(false);
    EXPECT_TRUE(one.end(one.begin<node>([&](auto done) {
      one.zk.async_get("/a", std::move(done), {.watch = [fired](const watch_event&) { *fired = true; }});
    })));
    at.world.lag_server(at.follower(1), 600ms);
    writer.zk.async_remove("/a", any_version, {});
    EXPECT_TRUE(at.wait_until([&] { return *fired; }));
  }
  void move_to_lagging_follower() {
    one.process.refuse(at.follower(0), true);
    one.process.refuse(at.follower(1), false);
    at.world.drop_connections(one.process);
    ASSERT_TRUE(at.wait_until([&] { return one.zk.session().state == session_state::suspended; }));
  }
  void expect_no_znode() {
    const auto found = one.get("/a");
    ASSERT_FALSE(found) << "the read has gone back behind the event";
    EXPECT_EQ(found.error().code(), errc::no_node);
    EXPECT_EQ(one.process.server(), at.follower(1));
    EXPECT_EQ(one.zk.session().generation, 1U);
  }
};

TEST(sim_fence, a_read_on_a_lagging_follower_shows_what_an_event_has_reported) {
  told_client in;
  in.move_to_lagging_follower();
  in.expect_no_znode();
}

TEST(sim_fence, a_read_waits_if_the_barrier_after_an_event_is_lost) {
  told_client in;
  in.move_to_lagging_follower();
  in.at.world.lose_next_request(in.one.process);
  in.expect_no_znode();
}

TEST(sim_fence, a_read_waits_if_the_barrier_after_an_event_is_throttled) {
  told_client in;
  in.move_to_lagging_follower();
  in.at.world.throttle_requests(in.one.process);
  in.expect_no_znode();
}

TEST(sim_fence, the_barrier_after_an_event_needs_no_permission) {
  told_client in;
  const acl_list of_another_user{{perms::all, "digest", digest_id("other:secret")}};
  ASSERT_TRUE(in.writer.end(in.writer.begin<void>(
      [&](auto done) { in.writer.zk.async_set_acl("/", of_another_user, any_version, std::move(done)); })));
  in.move_to_lagging_follower();
  in.expect_no_znode();
}

TEST(sim_fence, a_reconnect_costs_a_write_only_if_no_reply_has_followed_the_event) {
  for (const bool has_read : {false, true}) {
    told_client in;
    if (has_read) {
      EXPECT_FALSE(in.one.get("/a"));
    }
    const auto before = in.at.world.last_zxid();
    for (int i = 0; i < 2; ++i) {
      in.move_to_lagging_follower();
      in.expect_no_znode();
    }
    EXPECT_EQ(in.at.world.last_zxid() - before, has_read ? 0 : 1);
  }
}

}  // namespace
}  // namespace zkr::testing
