#include <gmock/gmock.h>

#include <deque>
#include <iostream>

#include "testing/sim_process.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// The rules of docs/design/connecting.md, with a session timeout of 20 s.
namespace zkr::testing::connecting {
namespace {

using namespace std::chrono_literals;

struct log_text final : observer {
  void on_log(log_level level, std::string_view line) override {
    if (level <= log_level::warning) text.append(line).append("\n");
  }
  std::string text;
};

struct holder {
  holder(simulation& world, const std::string& path) : process(static_cast<sim_process&>(world.add_process())) {
    zk = process.connect({.session_timeout = 20s, .observer = log}).value();
    mutex(zk, {.path = path}).async_acquire([this](result<held_lock> got) { lock = std::move(got).value(); });
    EXPECT_TRUE(world.run_until([this] { return lock.held(); }));
    process.host().knows_ensemble = true;
    process.host().connections = 0;
  }

  sim_process& process;
  std::shared_ptr<log_text> log = std::make_shared<log_text>();
  client zk;
  held_lock lock;
};

/// The seed chooses the order of the servers, and the time since the last renewal.
struct named_world {
  explicit named_world(std::uint64_t seed, std::size_t servers = 3)
      : world({.seed = seed, .servers = servers, .tick_time = 1s}) {
    world.run_for(20s + 450ms * seed);
  }
  [[nodiscard]] bool has_new_session() const {
    return one.zk.session().generation == 2 && one.zk.session().state == session_state::connected;
  }

  simulation world;
  sim_names& names = static_cast<sim_process&>(world.add_process()).network().use_names();
  holder one{world, "/lock"};
};

TEST(connecting, a_holder_outlasts_slow_handshakes_with_few_connections) {
  for (const std::size_t servers : {1U, 3U, 5U}) {
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
      named_world at(seed, servers);
      at.one.process.host().handshake_delay = 3s;
      at.world.drop_connections(at.one.process);
      EXPECT_TRUE(at.world.run_until([&] { return at.one.zk.session().connection == 2; }, 6100ms));
      at.world.run_for(20s);
      ASSERT_TRUE(at.one.lock.held()) << servers << " servers, seed " << seed;
      EXPECT_LE(at.one.process.host().connections, servers == 1 ? 7U : 5U);
    }
  }
}

TEST(connecting, a_first_session_outlasts_handshakes_beyond_the_handshake_timeout) {
  simulation world;
  auto& process = static_cast<sim_process&>(world.add_process());
  process.host().handshake_delay = 5s;
  const auto zk = process.connect({}).value();
  EXPECT_TRUE(world.run_until([&] { return zk.session().state == session_state::connected; }, 10100ms));
}

TEST(connecting, inherited_addresses_end_no_session) {
  std::string warnings;
  for (const bool is_stale : {true, false}) {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
      named_world at(seed);
      const auto own = at.one.process.server().value();
      at.names.move((own + 1) % 3);
      if (!is_stale) {
        at.names.move((own + 2) % 3);
        at.names.publish();
        at.names.delay = 1s;
      }
      at.one.process.refuse(own, true);
      at.world.drop_connections(at.one.process);
      at.world.run_for(20s);
      EXPECT_TRUE(at.one.lock.held()) << seed;
      warnings += at.one.log->text;
    }
  }
  EXPECT_THAT(warnings, ::testing::HasSubstr("another ensemble"));
}

TEST(connecting, a_stale_name_does_not_get_the_next_session) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    named_world at(seed);
    at.names.move(0);
    at.names.delay = seed % 2 == 0 ? 0s : 10s;
    at.world.expire_sessions(at.one.process);
    ASSERT_TRUE(at.world.run_until([&] { return at.has_new_session(); }, 1s + at.names.delay)) << seed;
    EXPECT_FALSE(at.names.is_foreign(at.one.zk.session().id)) << seed;
    EXPECT_EQ(at.one.zk.session().connection, 1U);
    EXPECT_FALSE(at.one.zk.session().resumed);
  }
}

TEST(connecting, a_client_that_reaches_only_one_server_gets_its_next_session) {
  named_world at(1);
  for (std::size_t i = 0; i < 3; ++i) at.one.process.refuse(i, i != at.one.process.server());
  at.world.expire_sessions(at.one.process);
  EXPECT_TRUE(at.world.run_until([&] { return at.has_new_session(); }, 40s));
}

// With local sessions, the replies are the same whenever one server is down.
TEST(connecting, a_tied_vote_delays_the_next_session_only_briefly) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    named_world at(seed);
    const auto own = at.one.process.server().value();
    at.names.move((own + 1) % 3);
    at.one.process.refuse((own + 2) % 3, true);
    at.world.expire_sessions(at.one.process);
    EXPECT_TRUE(at.world.run_until([&] { return at.has_new_session(); }, 2s)) << seed;
  }
}

TEST(connecting, an_inherited_address_does_not_end_the_session_of_a_ticket) {
  named_world at(1);
  const auto id = at.one.zk.session().id;
  const auto ticket = at.one.zk.ticket().value();
  at.one.process.crash();
  at.names.move(0);
  auto& heir = static_cast<sim_process&>(at.world.add_process());
  heir.host().knows_ensemble = true;
  for (const std::size_t server : {1U, 2U}) heir.refuse(server, true);
  const auto zk = heir.connect({.resume = ticket}).value();
  at.world.run_for(3s);
  for (const std::size_t server : {1U, 2U}) heir.refuse(server, false);
  ASSERT_TRUE(at.world.run_until([&] { return zk.session().state == session_state::connected; }));
  EXPECT_EQ(zk.session().id, id);
}

TEST(connecting, a_late_tcp_connection_does_not_draw_a_holder_to_a_stalled_server) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    named_world at(seed);
    const auto stalled = (at.world.leader().value() + 1) % 3;
    if (stalled == at.one.process.server()) continue;
    at.one.process.host().handshake_delay = 700ms;
    at.one.process.cut(stalled, cut_way::back);
    at.world.drop_connections(at.one.process);
    at.world.run_for(1200ms);
    at.world.pause_server(stalled);
    at.one.process.heal();
    EXPECT_TRUE(at.world.run_until([&] { return at.one.zk.session().connection == 2; }, 1s)) << seed;
  }
}

TEST(connecting, addresses_outlive_failed_lookups_and_sessions) {
  for (const std::size_t first_failing : {0U, 1U}) {
    for (const auto delay : {0s, 10s}) {
      named_world at(1);
      at.names.first_failing = first_failing;
      at.names.delay = delay;
      at.one.process.refuse(0, true);
      for (int i = 0; i < 2; ++i) {
        at.world.drop_connections(at.one.process);
        at.world.run_for(20s);
      }
      EXPECT_TRUE(at.one.lock.held());
      EXPECT_THAT(at.one.log->text, ::testing::HasSubstr("DNS lookup of zk1"));
      at.world.expire_sessions(at.one.process);
      EXPECT_TRUE(at.world.run_until([&] { return at.has_new_session(); }, 6s));
    }
  }
}

// The followers cannot reach each other at first, which prolongs the election. Refused connections count too.
TEST(connecting, holders_need_few_connections_while_the_leader_restarts) {
  simulation world({.servers = 3, .tick_time = 1s});
  std::deque<holder> all;
  while (all.size() < 100) all.emplace_back(world, "/lock" + std::to_string(all.size()));
  world.run_for(10s);
  const auto leader = world.leader().value();
  const auto began = world.now();
  world.cut_servers((leader + 1) % 3, (leader + 2) % 3);
  world.kill_server(leader);
  world.run_for(700ms);
  world.heal_servers();
  ASSERT_TRUE(world.run_until([&] { return world.serves((leader + 1) % 3); }));
  const auto election = world.now() - began;
  world.run_for(2s);
  world.start_server(leader);
  world.run_for(12s);
  std::size_t connections = 0;
  for (const auto& one : all) {
    ASSERT_FALSE(one.lock.at_risk().stop_requested());
    connections += one.process.host().connections;
  }
  std::cout << all.size() << " holders made " << connections << " attempts; the election took " << election / 1ms
            << " ms\n";
  EXPECT_LE(connections, 5 * all.size());
}

}  // namespace
}  // namespace zkr::testing::connecting
