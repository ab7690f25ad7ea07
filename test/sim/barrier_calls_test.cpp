#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/late_write.hpp"
#include "sim/one_client.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/barrier.hpp"

// The calls of a barrier beside late copies, lagging servers and each other.
namespace zkr::testing::barrier_calls_test {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

void start_change(const operations& by, const std::string& path, bool sets, handler<void> done,
                  call_options wait = {}) {
  barrier gate(by, {.path = path});
  sets ? gate.async_set(std::move(done), std::move(wait)) : gate.async_lift(std::move(done), std::move(wait));
}

struct barrier_in_ensemble : ::testing::Test {
  ~barrier_in_ensemble() override {
    zk.close();
    other.close();
    world.run_for(5s);
  }

  bool other_changes(const std::string& path, bool sets) {
    return wait_for<void>(world, [&](handler<void> done) { start_change(other, path, sets, std::move(done)); })
        .has_value();
  }
  /// Leaves the transaction of a call in a stalled server. Its client cannot do anything about that.
  void strand_call(const std::string& path, bool sets) {
    ASSERT_TRUE(other_changes(path, !sets));
    late.emplace(world, process, zk, held_write_options{.containing = path});
    start_change(zk, path, sets, {});
    ASSERT_TRUE(late->wait_until_held());
    process.cut();
  }

  simulation world{patient_ensemble_with_observer()};
  simulation::process& process = world.add_process();
  client zk = process.connect().value();
  client other = connect_to_voters();
  std::optional<late_write> late;

 private:
  client connect_to_voters() {
    auto& host = world.add_process();
    host.use_servers({0, 1, 2});
    return host.connect().value();
  }
};

TEST_F(barrier_in_ensemble, late_lift_is_applied_if_no_call_follows) {
  strand_call("/app/gate", false);
  late->deliver();
  EXPECT_THAT(world.nodes("/app/"), IsEmpty());
}

TEST_F(barrier_in_ensemble, late_lift_does_not_undo_the_next_set_of_another_client) {
  strand_call("/app/gate", false);
  ASSERT_TRUE(other_changes("/app/gate", false));
  ASSERT_TRUE(other_changes("/app/gate", true));
  late->deliver();
  EXPECT_THAT(world.nodes("/app/"), ElementsAre("/app/gate"));
}

TEST_F(barrier_in_ensemble, late_lift_does_not_undo_a_set_that_changes_nothing) {
  strand_call("/gate", false);
  ASSERT_TRUE(other_changes("/gate", true));
  late->deliver();
  EXPECT_TRUE(world.find("/gate"));
}

TEST_F(barrier_in_ensemble, late_set_does_not_undo_a_lift_that_changes_nothing) {
  strand_call("/gate", true);
  ASSERT_TRUE(other_changes("/gate", false));
  late->deliver();
  EXPECT_FALSE(world.find("/gate"));
}

TEST_F(barrier_in_ensemble, call_leaves_the_guard_of_a_barrier_with_a_longer_name_alone) {
  strand_call("/app/gate_2", true);
  ASSERT_TRUE(other_changes("/app/gate", true));
  late->deliver();
  EXPECT_THAT(world.nodes("/app/"), ElementsAre("/app/gate", "/app/gate_2"));
}

TEST_F(barrier_in_ensemble, waiter_on_a_lagging_server_does_not_pass_a_barrier_that_is_set) {
  constexpr std::size_t observer = 3;
  ASSERT_TRUE(
      world.run_until([&] { return world.serves(observer) && zk.session().state == session_state::connected; }));
  move_to_server(process, observer);
  ASSERT_TRUE(
      world.run_until([&] { return zk.session().state == session_state::connected && process.server() == observer; }));
  world.lag_server(observer, 1s);
  ASSERT_TRUE(other_changes("/gate", true));
  const auto passed = wait_for<void>(
      world, [&](handler<void> done) { barrier(zk, {.path = "/gate"}).async_wait(std::move(done), {.timeout = 4s}); });
  EXPECT_EQ(code_of(passed), errc::timed_out);
}

struct barrier_caller : one_client {
  result<void> change(const std::string& path, bool sets, call_options how = {}) {
    return wait<void>([&](handler<void> done) { start_change(zk, path, sets, std::move(done), how); });
  }
};

TEST(barrier_calls, of_one_client_take_effect_in_their_order) {
  barrier_caller at;
  barrier gate(at.zk, {.path = "/a/b/gate"});
  std::vector<errc> ends;
  const auto note = [&](const result<void>& end) { ends.push_back(code_of(end)); };
  gate.async_set(note);
  gate.async_lift(note);
  gate.async_set(note);
  gate.async_wait(note, {.timeout = 1s});
  ASSERT_TRUE(at.world.run_until([&] { return ends.size() == 4; }));
  EXPECT_THAT(ends, ElementsAre(errc::ok, errc::ok, errc::ok, errc::timed_out));
  gate.async_wait(note);
  gate.async_lift(note);
  ASSERT_TRUE(at.world.run_until([&] { return ends.size() == 6; })) << "a waiter does not hold up the lift";
  EXPECT_THAT(at.world.nodes("/a/b/"), IsEmpty());
}

TEST(barrier_calls, that_time_out_before_their_turn_have_no_effect) {
  barrier_caller at;
  at.process.cut();
  start_change(at.zk, "/gate", true, {});
  const auto lifted = at.change("/gate", false, {.timeout = 100ms});
  ASSERT_EQ(code_of(lifted), errc::timed_out);
  EXPECT_EQ(lifted.error().outcome(), outcome::not_applied);
  at.process.heal();
  at.world.run_for(10s);
  EXPECT_TRUE(at.world.find("/gate"));
  EXPECT_TRUE(at.change("/gate", false));
}

TEST(barrier_calls, are_completed_by_a_client_that_closes) {
  barrier_caller at;
  start_change(at.zk, "/app/gate", false, {});
  start_change(at.zk, "/app/gate", true, {});
  at.zk.close();
  at.world.run_for(5s);
  EXPECT_THAT(at.world.nodes("/app/"), ElementsAre("/app/gate"));
}

TEST(barrier_calls, leave_no_guard_and_tell_the_truth_whatever_is_lost) {
  at_every_step<barrier_caller>([](barrier_caller& at, auto fault) {
    fault();
    const auto set = at.change("/app/gate", true);
    EXPECT_TRUE(set ? at.world.find("/app/gate").has_value() : set.error().outcome() == outcome::unknown);
    at.world.run_for(100ms);
    EXPECT_THAT(at.world.nodes("/app/_"), IsEmpty());
  });
}

TEST(barrier_calls, of_many_clients_on_one_barrier_or_its_siblings_take_few_round_trips) {
  for (const bool is_shared : {true, false}) {
    barrier_caller at;
    ASSERT_TRUE(at.create("/app"));
    constexpr std::size_t count = 30;
    std::vector<client> clients;
    for (std::size_t i = 0; i < count; ++i) clients.push_back(at.world.add_process().connect().value());
    at.world.run_for(1s);
    const auto before = at.world.last_zxid();
    std::size_t succeeded = 0;
    for (std::size_t i = 0; i < count; ++i) {
      start_change(clients[i], "/app/gate" + (is_shared ? "" : std::to_string(i)), true,
                   [&](const result<void>& end) { succeeded += end ? 1U : 0U; });
    }
    ASSERT_TRUE(at.world.run_until([&] { return succeeded == count; }));
    EXPECT_LE(static_cast<std::size_t>(at.world.last_zxid() - before), (is_shared ? 8 : 2) * count);
    EXPECT_EQ(at.world.nodes("/app/").size(), is_shared ? 1 : count);
  }
}

TEST(barrier_calls, lift_creates_no_parent) {
  barrier_caller at;
  EXPECT_TRUE(at.change("/app/gate", false));
  EXPECT_FALSE(at.world.find("/app"));
}

TEST(barrier_calls, name_the_permissions_that_they_need_and_leave_nothing_behind) {
  for (const auto allowed : {perms::read | perms::create, perms::read | perms::remove, perms::create | perms::remove}) {
    barrier_caller at;
    ASSERT_TRUE(at.create("/app", "", {.acl = {{allowed, "world", "anyone"}}}));
    const auto set = at.change("/app/gate", true);
    ASSERT_EQ(code_of(set), errc::no_auth);
    EXPECT_THAT(set.error().message(), ::testing::HasSubstr("READ, CREATE and DELETE permissions on /app"));
    EXPECT_THAT(at.world.nodes("/app/"), IsEmpty());
  }
}

TEST(barrier_calls, wait_needs_only_the_read_permission) {
  barrier_caller at;
  ASSERT_TRUE(at.wait<std::vector<transaction_result>>([&](auto done) {
    at.zk.async_commit(transaction().create("/app").create("/app/gate", "", {.acl = read_acl()}), std::move(done));
  }));
  ASSERT_TRUE(at.wait<void>([&](auto done) { at.zk.async_set_acl("/app", read_acl(), any_version, std::move(done)); }));
  const auto wait_at = [&](const char* path) {
    return code_of(
        at.wait<void>([&](auto done) { barrier(at.zk, {.path = path}).async_wait(std::move(done), {.timeout = 1s}); }));
  };
  EXPECT_EQ(wait_at("/app/gate"), errc::timed_out);
  EXPECT_EQ(wait_at("/app/other"), errc::ok);
}

}  // namespace
}  // namespace zkr::testing::barrier_calls_test
