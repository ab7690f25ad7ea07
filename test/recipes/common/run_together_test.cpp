#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/pollable_executor.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/service.hpp"
#include "zkrecipes/wakeup.hpp"

// run_together(), and registration::wait_until_ended() as one of its loops.
namespace zkr::testing::together {
namespace {

using namespace std::chrono_literals;

result<void> until_stop(const std::stop_token& stop) {
  wakeup never;
  (void)never.wait();
  return never.wait({.stop = stop});
}
result<void> with(errc code) { return code == errc::ok ? result<void>() : error(code); }
auto at_once(errc code) {
  return [code](const std::stop_token& /*stop*/) { return with(code); };
}
auto after_stop(errc code) {
  return [code](const std::stop_token& stop) { return (void)until_stop(stop), with(code); };
}

TEST(loops_together, end_like_the_first_one_unless_a_later_one_fails) {
  const auto expect = [](errc first, errc later, errc verdict) {
    EXPECT_EQ(code_of(run_together({}, at_once(first), after_stop(later), until_stop)), verdict);
    EXPECT_EQ(code_of(run_together({}, until_stop, after_stop(later), at_once(first))), verdict);
  };
  expect(errc::no_auth, errc::closed, errc::no_auth);
  expect(errc::ok, errc::cancelled, errc::ok);
  expect(errc::ok, errc::no_auth, errc::no_auth);
  expect(errc::cancelled, errc::ok, errc::cancelled);
  expect(errc::cancelled, errc::no_auth, errc::no_auth);
}

TEST(loops_together, succeed_after_a_signal_only_if_all_have_finished_their_work) {
  std::stop_source signal;
  signal.request_stop();
  const auto late = [](const std::stop_token& stop) { return std::this_thread::sleep_for(10ms), until_stop(stop); };
  EXPECT_EQ(code_of(run_together(signal.get_token(), at_once(errc::ok), late)), errc::cancelled);
  EXPECT_EQ(code_of(run_together(signal.get_token(), at_once(errc::ok), after_stop(errc::ok))), errc::ok);
  EXPECT_EQ(code_of(run_together(signal.get_token(), until_stop)), errc::cancelled);
}

TEST(loops_together, rethrow_an_exception_when_all_have_returned) {
  int ended = 0;  // It is not atomic, so the thread sanitizer checks that the call has joined the loop.
  const auto slow = [&](const std::stop_token& stop) {
    auto end = until_stop(stop);
    std::this_thread::sleep_for(10ms);
    ++ended;
    return end;
  };
  const auto throws = [](const std::stop_token& /*stop*/) -> result<void> { throw std::range_error("work"); };
  EXPECT_THROW((void)run_together({}, throws, slow), std::range_error);
  EXPECT_THROW((void)run_together({}, slow, throws), std::range_error);
  EXPECT_EQ(ended, 2);

  const auto throws_at_stop = [](const std::stop_token& stop) { return until_stop(stop).value(), result<void>(); };
  const auto fails_late = [&](const std::stop_token& stop) { return (void)slow(stop), with(errc::no_auth); };
  EXPECT_EQ(code_of(run_together({}, at_once(errc::cancelled), throws_at_stop, fails_late)), errc::no_auth);
}

struct ending_registrations : ::testing::Test {
  [[nodiscard]] static registration keep(const client& in) {
    return persistent_node(in, {.path = "/id", .rival = rival_node::fail}).start().value();
  }

  server host = server::start({.tick_time = 2s}).value();
  std::unique_ptr<pollable_executor> never_run = pollable_executor::create().value();
  client zk = client::connect({.hosts = host.connect_string(), .callback_executor = never_run.get()}).value();
  registration kept = keep(zk);
};

TEST_F(ending_registrations, stop_the_other_loops_with_their_reason) {
  auto rival = client::connect({.hosts = host.connect_string()}).value();
  const auto term = [&](leadership& lead) {
    rival.commit(transaction().remove("/id").create("/id", {}, {.mode = create_mode::ephemeral})).value();
    EXPECT_FALSE(lead.go_on(std::nullopt));
  };
  const auto leads = [&](std::stop_token stop) {
    return leader_election(zk, {.path = "/e"}).run(term, {.stop = std::move(stop)});
  };
  const auto stays = [&](std::stop_token stop) { return kept.wait_until_ended({.stop = std::move(stop)}); };
  EXPECT_EQ(code_of(run_together({}, leads, stays)), errc::node_exists);
  EXPECT_EQ(code_of(kept.wait_until_ended()), errc::node_exists);
  EXPECT_EQ(code_of(registration().wait_until_ended()), errc::closed);
}

TEST_F(ending_registrations, name_their_removal) {
  ASSERT_TRUE(kept.remove());
  const auto end = kept.wait_until_ended();
  ASSERT_EQ(code_of(end), errc::cancelled);
  EXPECT_EQ(end.error().detail(), "the registration was removed");
}

TEST_F(ending_registrations, outlast_a_wait_and_a_session_but_not_their_client) {
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(code_of(kept.wait_until_ended({.stop = stop.get_token()})), errc::cancelled);
  EXPECT_EQ(code_of(kept.wait_until_ended({.timeout = 1ms})), errc::timed_out);
  auto waiting = std::async(std::launch::async, [&] { return code_of(kept.wait_until_ended()); });
  const auto first = kept.status().czxid;
  EXPECT_TRUE(host.expire_session(zk.session().id));
  EXPECT_TRUE(eventually([&] { return kept.status().czxid > first; }));
  EXPECT_EQ(waiting.wait_for(0s), std::future_status::timeout);
  zk.close();
  EXPECT_EQ(waiting.get(), errc::closed);
}

}  // namespace
}  // namespace zkr::testing::together
