#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/one_client.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/grant_slot.hpp"
#include "zkrecipes/recipes/leader_election.hpp"

// How long the end of a term waits for the requests of a grant_slot. grant_slot_test.cpp has the loops that block.
namespace zkr::testing::requests {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct problem_codes final : observer {
  std::vector<errc> codes;
  void on_background_error(const error& problem) override { codes.push_back(problem.code()); }
};

/// A primary with one open request, and a standby.
struct primary_and_standby {
  explicit primary_and_standby(leader_election_options options = {.path = "/e"}, time_limit timeout = std::nullopt) {
    leader_election(zk, options)
        .async_run([this](leadership won) { slot.set(lead = std::move(won)); },
                   [this](const result<void>& why) { end = code_of(why); },
                   {.timeout = timeout, .stop = stop.get_token()});
    EXPECT_TRUE(world.run_until([&] { return lead.held(); }));
    request = slot.get();
    options.id = "b";
    leader_election(other, options).async_campaign([this](result<leadership> won) {
      if (won) successor = *std::move(won);
    });
    world.run_for(2s);
  }
  ~primary_and_standby() { stop.request_stop(); }

  /// Ends the term as a program does, when it is warned.
  void release_at_warning() {
    EXPECT_TRUE(world.run_until([&] { return !lead.go_on(); }));
    lead = {};
  }
  void hand_off() {
    leader_election(other, {.path = "/e"}).async_hand_off("b", {});
    release_at_warning();
  }
  void stop_loop() {
    stop.request_stop();
    release_at_warning();
  }
  duration until_successor() {
    const auto began = world.now();
    EXPECT_TRUE(world.run_until([&] { return successor.held(); }));
    EXPECT_FALSE(request && request->held());
    return world.now() - began;
  }
  void expect_overrun_after(duration limit) {
    EXPECT_LT(request->remaining(), limit + 50ms);
    EXPECT_GT(request->remaining(), std::min<duration>(limit, 4s) - 50ms)
        << "the lease may be shorter than a long grace";
    bool was_told_in_time = false;
    const std::stop_callback abort(request->lost(), [&] { was_told_in_time = !successor.held(); });
    const auto waited = until_successor();
    EXPECT_TRUE(was_told_in_time);
    EXPECT_GT(waited, limit - 50ms);
    EXPECT_LT(waited, limit + 50ms);
    EXPECT_THAT(reports->codes, ElementsAre(errc::timed_out));
  }

  std::shared_ptr<problem_codes> reports = std::make_shared<problem_codes>();
  errc end = errc::ok;
  simulation world{{.tick_time = 1s}};
  simulation::process& process = world.add_process();
  grant_slot slot;
  std::shared_ptr<const grant> request;
  leadership lead, successor;
  std::stop_source stop;
  client zk = process.connect({.session_timeout = 10s, .observer = reports}).value();
  client other = world.add_process().connect({.observer = std::make_shared<problem_codes>()}).value();
};

TEST(open_requests, finish_under_their_leadership_before_the_successor_begins) {
  for (const auto end_term : {&primary_and_standby::hand_off, &primary_and_standby::stop_loop}) {
    primary_and_standby at;
    (at.*end_term)();
    EXPECT_FALSE(at.slot.get());
    at.world.run_for(3s);
    EXPECT_TRUE(at.request->held());
    EXPECT_FALSE(at.successor.held());
    EXPECT_EQ(at.end, errc::ok) << "the program must not close its client yet";
    transaction write;
    write.only_while(*at.request).create("/written");
    EXPECT_TRUE(wait_for<std::vector<transaction_result>>(
        at.world, [&](auto done) { at.zk.async_commit(write, std::move(done)); }));
    const auto lost = std::exchange(at.request, nullptr)->lost();
    EXPECT_LT(at.until_successor(), 50ms);
    EXPECT_FALSE(lost.stop_requested());
    EXPECT_THAT(at.reports->codes, IsEmpty());
  }
}

TEST(open_requests, that_hang_delay_a_handoff_or_a_stop_by_the_grace) {
  for (const time_limit grace : {time_limit(1s), time_limit(12s), time_limit()}) {
    primary_and_standby moved({.path = "/e", .handoff_grace = grace});
    moved.hand_off();
    moved.expect_overrun_after(grace.value_or(4s));

    primary_and_standby stopped({.path = "/e", .stop_grace = grace});
    stopped.stop_loop();
    stopped.expect_overrun_after(grace.value_or(4s));
    EXPECT_EQ(stopped.end, errc::cancelled);
  }
}

TEST(open_requests, share_the_grace_with_the_work_of_the_term) {
  primary_and_standby at({.path = "/e", .stop_grace = 12s});
  at.stop.request_stop();
  at.world.run_for(5s);
  at.lead = {};
  at.expect_overrun_after(7s);
}

TEST(open_requests, get_the_shorter_of_two_graces) {
  primary_and_standby at;
  at.stop.request_stop();
  at.world.run_for(1s);
  leader_election(at.other, {.path = "/e"}).async_hand_off("b", {});
  at.world.run_for(1s);
  ASSERT_EQ(at.lead.cause(), grant_cause::handoff);
  at.lead = {};
  at.expect_overrun_after(2s);
}

TEST(open_requests, get_4_s_and_a_warning_if_the_term_ends_by_itself) {
  primary_and_standby at({.path = "/e"}, /*timeout=*/1h);  // The grace after that timeout has not begun.
  EXPECT_TRUE(at.lead.release());
  EXPECT_FALSE(at.lead.held());
  at.world.run_for(1ms);
  EXPECT_TRUE(at.request->at_risk().stop_requested());
  EXPECT_EQ(at.request->cause(), grant_cause::finished);
  at.expect_overrun_after(4s);
}

TEST(open_requests, get_a_grace_that_begins_during_the_wait) {
  for (const duration grace : {1s, 12s}) {
    primary_and_standby at({.path = "/e", .stop_grace = grace});
    at.lead = {};
    at.world.run_for(1s);
    at.stop.request_stop();
    at.expect_overrun_after(grace);
  }
}

TEST(open_requests, do_not_delay_a_failover_after_a_lost_lease) {
  for (const time_limit takeover_after : {time_limit(), time_limit(2s)}) {
    const auto failover = [&](bool has_request, bool heals) {
      primary_and_standby at({.path = "/e", .takeover_after = takeover_after});
      if (!has_request) at.request.reset();
      const auto began = at.world.now();
      const auto lease = at.lead.remaining();
      at.process.cut();
      at.release_at_warning();
      at.world.run_for(began + lease - at.world.now());
      if (heals) at.process.heal();
      return at.until_successor();
    };
    for (const bool heals : {false, true}) EXPECT_LT(failover(true, heals), failover(false, heals) + 50ms);
  }
}

TEST(open_requests, do_not_outlast_the_lease_of_which_the_term_was_warned) {
  primary_and_standby at;
  const auto beside = wait_for<leadership>(
      at.world, [&](auto done) { leader_election(at.zk, {.path = "/f"}).async_campaign(std::move(done)); });
  at.process.cut();
  at.release_at_warning();
  const auto lease = at.request->remaining();
  at.process.heal();
  EXPECT_TRUE(at.world.run_until([&] { return beside->remaining() > lease; })) << "the lease is renewed";
  EXPECT_LE(at.request->remaining(), lease);
  EXPECT_LT(at.until_successor(), lease + 50ms);
}

TEST(open_requests, are_not_awaited_after_a_loss_during_the_wait) {
  primary_and_standby at({.path = "/e", .stop_grace = 1min});
  at.stop_loop();
  at.other.async_remove(at.request->path(), any_version, {});
  ASSERT_TRUE(at.world.run_until([&] { return at.request->lost().stop_requested(); }));
  at.world.run_for(10ms);
  EXPECT_EQ(at.end, errc::cancelled);
  EXPECT_THAT(at.reports->codes, ElementsAre(errc::ownership_lost));
}

TEST(open_requests, are_not_awaited_by_a_client_that_closes) {
  primary_and_standby at;
  at.hand_off();
  at.zk.async_close({});
  EXPECT_LT(at.until_successor(), 50ms);
  at.world.run_for(10ms);
  EXPECT_EQ(at.end, errc::closed);
}

TEST(open_requests, do_not_need_the_executor_to_end_the_term) {
  primary_and_standby at;
  at.hand_off();
  at.world.block_handlers(at.process, true);
  at.request.reset();
  EXPECT_LT(at.until_successor(), 50ms);
  at.world.block_handlers(at.process, false);
}

TEST(open_requests, of_a_former_term_do_not_delay_the_next_one) {
  primary_and_standby at;
  at.lead = {};
  at.until_successor();
  at.successor = {};
  ASSERT_TRUE(at.world.run_until([&] { return at.slot.get() != nullptr; }));
  at.stop_loop();
  at.world.run_for(10ms);
  EXPECT_EQ(at.end, errc::cancelled);
}

TEST(open_requests, cannot_show_their_ending_term_again) {
  primary_and_standby at;
  grant_slot second;
  second.set(*at.request);
  auto through_second = second.get();
  at.hand_off();
  at.slot.set(*at.request);
  EXPECT_FALSE(at.slot.get() || second.get());
  const auto elsewhere = wait_for<leadership>(
      at.world, [&](auto done) { leader_election(at.zk, {.path = "/f"}).async_campaign(std::move(done)); });
  second.set(elsewhere.value());
  second.set(*at.request);
  EXPECT_TRUE(second.get()) << "an ending term hides no other grant";
  at.request.reset();
  at.world.run_for(1s);
  EXPECT_TRUE(through_second->held());
  through_second.reset();
  EXPECT_LT(at.until_successor(), 50ms);
}

}  // namespace
}  // namespace zkr::testing::requests
