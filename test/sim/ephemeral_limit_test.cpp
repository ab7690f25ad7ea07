#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "support/code_of.hpp"
#include "zkrecipes/testing/simulation.hpp"

// max_ephemeral_bytes when replies are lost and sessions change.
namespace zkr::testing::ephemeral_limit {
namespace {

using namespace std::chrono_literals;

struct sim_ephemeral_paths : ::testing::Test {
  /// A sequential child of the root with the prefix "n" takes 16 bytes, so two of them fit.
  client connect(std::optional<session_ticket> resume = std::nullopt) {
    auto made = process.connect({.resume = resume, .max_ephemeral_bytes = 32}).value();
    EXPECT_TRUE(world.run_until([&] { return made.session().state == session_state::connected; }));
    return made;
  }
  errc create(client& zk, const std::string& path = "/n", create_mode mode = create_mode::ephemeral_sequential) {
    std::optional<errc> code;
    zk.async_create(path, "", {.mode = mode}, [&](const result<created>& made) { code = code_of(made); });
    EXPECT_TRUE(world.run_until([&] { return code.has_value(); }));
    return code.value_or(errc::timed_out);
  }

  simulation world;
  simulation::process& process = world.add_process();
};

TEST_F(sim_ephemeral_paths, stay_below_a_lowered_request_size) {
  auto zk = process.connect({.max_request_bytes = 300'000}).value();
  const auto prefix = "/" + std::string(100'000, 'n');
  EXPECT_EQ(create(zk, prefix), errc::ok);
  EXPECT_EQ(create(zk, prefix), errc::ok);
  EXPECT_EQ(create(zk, prefix), errc::too_large);
}

TEST_F(sim_ephemeral_paths, count_if_the_reply_was_lost) {
  auto zk = connect();
  world.lose_next_reply(process);
  EXPECT_EQ(create(zk), errc::connection_loss);
  world.run_for(1s);
  world.lose_next_reply(process);
  EXPECT_EQ(create(zk, "/fixed-12345", create_mode::ephemeral), errc::connection_loss);
  EXPECT_EQ(create(zk), errc::too_large);
  EXPECT_EQ(create(zk), errc::too_large) << "also after the recount has found the name";
}

TEST_F(sim_ephemeral_paths, do_not_count_for_long_if_the_request_was_lost) {
  auto other = connect();
  ASSERT_EQ(create(other), errc::ok);  // the same prefix, but another owner
  auto zk = connect();
  world.lose_next_request(process);
  EXPECT_EQ(create(zk), errc::connection_loss);
  world.run_for(1s);
  world.lose_next_request(process);
  EXPECT_EQ(create(zk, "/fixed-12345", create_mode::ephemeral), errc::connection_loss);
  EXPECT_EQ(create(zk), errc::ok);
  EXPECT_EQ(create(zk), errc::ok);
  EXPECT_EQ(create(zk), errc::too_large);
}

TEST_F(sim_ephemeral_paths, of_the_previous_process_count_in_a_resumed_session) {
  auto first = connect();
  ASSERT_EQ(create(first), errc::ok);
  auto ticket = first.ticket().value();
  process.restart();
  auto second = connect(ticket);
  EXPECT_EQ(create(second), errc::ok);
  EXPECT_EQ(create(second), errc::too_large);
}

TEST_F(sim_ephemeral_paths, start_from_zero_in_a_new_session_even_during_a_recount) {
  auto zk = connect();
  for (int round = 0; round < 5; ++round) {
    ASSERT_EQ(create(zk), errc::ok);
    ASSERT_EQ(create(zk), errc::ok);
    zk.async_create("/n", "", {.mode = create_mode::ephemeral_sequential}, nullptr);
    world.expire_sessions(process);
    world.run_for(5s);
    EXPECT_TRUE(world.nodes("/n").empty());
  }
}

TEST_F(sim_ephemeral_paths, keep_requests_in_order_during_a_recount_that_loses_its_connection) {
  auto zk = connect();
  for (int i = 0; i < 2; ++i) {
    world.lose_next_request(process);
    ASSERT_EQ(create(zk), errc::connection_loss);
    world.run_for(1s);
  }
  world.lose_next_reply(process, 1);
  zk.async_create("/late", "", {.mode = create_mode::ephemeral}, nullptr);
  std::optional<errc> read;
  zk.async_get("/late", [&](const result<node>& got) { read = code_of(got); });
  ASSERT_TRUE(world.run_until([&] { return read.has_value(); }));
  EXPECT_EQ(read, errc::ok);
}

TEST_F(sim_ephemeral_paths, are_not_recounted_for_every_refused_create) {
  auto zk = connect();
  ASSERT_EQ(create(zk), errc::ok);
  ASSERT_EQ(create(zk), errc::ok);
  int recounts = 0;
  for (int i = 0; i < 100; ++i) {
    world.run_for(1ms);
    const auto before = world.now();
    ASSERT_EQ(create(zk), errc::too_large);
    recounts += world.now() - before >= 2 * simulation_options().least_latency ? 1 : 0;
  }
  EXPECT_EQ(recounts, 3);
}

}  // namespace
}  // namespace zkr::testing::ephemeral_limit
