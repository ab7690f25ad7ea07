#include <algorithm>

#include "sim/one_client.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"

// All servers were away for longer than a client waits for them: it has given its session up, and they have it still.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

/// A client with the ephemeral node /mine whose server is away until it has given its session up.
struct given_up_session : ::testing::Test, one_client {
  given_up_session() : given_up_session(client_options{.session_timeout = 4s}) {}
  explicit given_up_session(client_options options) : one_client(std::move(options)) {
    EXPECT_TRUE(create("/mine", "", {.mode = create_mode::ephemeral}));
    before = zk.session();
  }

  void wait_until_given_up() {
    world.kill_server(0);
    ASSERT_TRUE(world.run_until([&] { return zk.session().state == session_state::lost; }));
    world.run_for(1s);
  }
  bool connected_again() {
    return world.run_until([&] { return zk.session().state == session_state::connected; });
  }

  session_info before;
};

TEST_F(given_up_session, is_ended_before_its_successor_counts) {
  std::vector<session_state> states;
  const auto watching = zk.watch_session([&](const session_info& info) { states.push_back(info.state); });
  wait_until_given_up();
  EXPECT_FALSE(world.nodes("/mine").empty());
  world.start_server(0);
  const auto back = world.now();
  ASSERT_TRUE(connected_again());
  EXPECT_TRUE(world.nodes("/mine").empty());
  EXPECT_LT(world.now() - back, 200ms);
  EXPECT_EQ(zk.session().generation, 2U);
  EXPECT_NE(zk.session().id, before.id);
  world.run_for(10ms);
  EXPECT_EQ(states, (std::vector{session_state::connected, session_state::suspended, session_state::lost,
                                 session_state::connecting, session_state::connected}));
}

TEST_F(given_up_session, is_ended_also_where_the_request_for_it_is_lost_or_its_reply) {
  for (const bool reply : {false, true}) {
    for (std::size_t step = 0; step < 4; ++step) {
      SCOPED_TRACE((reply ? "reply " : "request ") + std::to_string(step));
      ASSERT_TRUE(create("/again", "", {.mode = create_mode::ephemeral}));
      const auto generation = zk.session().generation;
      wait_until_given_up();
      reply ? world.lose_next_reply(process, step) : world.lose_next_request(process, step);
      world.start_server(0);
      ASSERT_TRUE(connected_again());
      EXPECT_TRUE(world.nodes("/again").empty());
      EXPECT_GT(zk.session().generation, generation);
      world.run_for(10s);  // the fault has hit somebody by now
      ASSERT_TRUE(connected_again());
    }
  }
}

TEST_F(given_up_session, is_ended_also_where_none_is_to_follow) {
  auto other = process.connect({.session_timeout = 4s, .on_session_loss = session_loss::stay_closed}).value();
  const auto made = wait<created>(
      [&](auto done) { other.async_create("/theirs", "", {.mode = create_mode::ephemeral}, std::move(done)); });
  ASSERT_TRUE(made);
  wait_until_given_up();
  world.start_server(0);
  ASSERT_TRUE(world.run_until([&] { return world.nodes("/theirs").empty(); }, 1s));
  world.run_for(10s);
  EXPECT_EQ(other.session().state, session_state::lost);
  EXPECT_EQ(other.session().generation, 1U);
}

TEST_F(given_up_session, does_not_count_as_another_member_of_a_double_barrier) {
  std::optional<errc> first;
  double_barrier(zk, {.path = "/round", .member_count = 2, .id = "first"})
      .async_enter([&](result<barrier_member> in) { first = in ? errc::ok : in.error().code(); }, {.timeout = 1s});
  world.run_for(500ms);
  ASSERT_EQ(world.nodes("/round/").size(), 1U);
  wait_until_given_up();
  EXPECT_EQ(first, errc::timed_out);
  std::optional<errc> second;
  double_barrier(zk, {.path = "/round", .member_count = 2, .id = "second"})
      .async_enter([&](result<barrier_member> in) { second = in ? errc::ok : in.error().code(); }, {.timeout = 30s});
  world.start_server(0);
  world.run_for(20s);
  EXPECT_FALSE(second) << "nobody else is there";
}

}  // namespace
}  // namespace zkr::testing
