#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <limits>
#include <optional>

#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Both elections and the locks with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

constexpr duration session_timeout = 4s;

enum class kind { leader, claim, mutex, writer, reader };

/// A handler of any recipe's grants as one of grants.
template <typename T>
handler<T> as_grant(handler<grant> done) {
  return [done = std::move(done)](result<T> outcome) mutable {
    if (!outcome) return done(std::move(outcome).error());
    done(grant(*std::move(outcome)));
  };
}

void start_campaign(kind which, const operations& on, const std::string& id, handler<grant> done,
                    call_options wait = {}) {
  switch (which) {
    case kind::leader:
      return leader_election(on, {.path = "/e", .id = id})
          .async_campaign(as_grant<leadership>(std::move(done)), std::move(wait));
    case kind::claim:
      return claim_election(on, {.path = "/e/c", .id = id, .epoch_path = "/epoch"})
          .async_campaign(as_grant<leadership>(std::move(done)), std::move(wait));
    case kind::mutex:
      return mutex(on, {.path = "/e", .id = id}).async_acquire(as_grant<held_lock>(std::move(done)), std::move(wait));
    case kind::writer:
      return shared_mutex(on, {.path = "/e", .id = id})
          .async_acquire(as_grant<held_lock>(std::move(done)), std::move(wait));
    case kind::reader:
      return shared_mutex(on, {.path = "/e", .id = id})
          .async_acquire_shared(as_grant<held_lock>(std::move(done)), std::move(wait));
  }
}

/// A process with a client, and the campaign that it runs.
struct candidate {
  simulation& world;
  simulation::process& process = world.add_process();
  client zk = process.connect({.session_timeout = session_timeout}).value();
  kind which;
  std::string id;
  grant lead = {};
  int answers = 0;
  std::optional<errc> problem = std::nullopt;

  candidate(simulation& in, kind what, std::string name) : world(in), which(what), id(std::move(name)) {}

  void campaign(call_options wait = {}) {
    answers = 0;
    problem.reset();
    start_campaign(
        which, zk, id,
        [this](result<grant> outcome) {
          ++answers;
          if (outcome) {
            lead = *std::move(outcome);
          } else {
            problem = outcome.error().code();
          }
        },
        std::move(wait));
  }
  [[nodiscard]] bool connected() const { return zk.session().state == session_state::connected; }
};

struct ElectionsInSimulation : ::testing::TestWithParam<kind> {
  simulation world{{.tick_time = 500ms}};
  std::vector<std::unique_ptr<candidate>> all;

  candidate& add(const std::string& id) {
    all.push_back(std::make_unique<candidate>(world, GetParam(), id));
    auto& one = *all.back();
    EXPECT_TRUE(world.run_until([&] { return one.connected(); }));
    return one;
  }
  [[nodiscard]] int holders() const {
    int count = 0;
    for (const auto& one : all) count += one->lead.held() ? 1 : 0;
    return count;
  }
  /// What candidates have left.
  [[nodiscard]] std::vector<std::string> own_nodes() const { return world.nodes("/e/"); }
  /// Runs until `condition`; meanwhile nobody leads beside another.
  [[nodiscard]] bool until(const std::function<bool()>& condition, duration limit = 1min) {
    bool two = false;
    const bool met = world.run_until(
        [&] {
          two = two || holders() > 1;
          return two || condition();
        },
        limit);
    EXPECT_FALSE(two) << "two leaders";
    return met && !two;
  }
};

TEST_P(ElectionsInSimulation, one_leads_and_the_next_follows_a_resignation) {
  auto& a = add("a");
  auto& b = add("b");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }, 1s));
  b.campaign();
  world.run_for(5s);
  EXPECT_EQ(b.answers, 0);

  const auto first = a.lead.fencing_token();
  std::optional<bool> released;
  a.lead.async_release([&](result<void> verdict) { released = verdict.has_value(); });
  ASSERT_TRUE(until([&] { return b.lead.held() && released; }, 1s));
  EXPECT_TRUE(*released);
  EXPECT_GT(b.lead.fencing_token(), first);
  EXPECT_EQ(own_nodes().size(), 1U);
  EXPECT_EQ(a.answers, 1);
  EXPECT_EQ(b.answers, 1);
}

TEST_P(ElectionsInSimulation, a_crashed_leader_is_followed_when_its_session_ends) {
  auto& a = add("a");
  auto& b = add("b");
  auto& c = add("c");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  b.campaign();
  world.run_for(1s);
  c.campaign();
  world.run_for(1s);
  const auto first = a.lead.fencing_token();
  const auto crashed = world.now();
  a.process.crash();
  ASSERT_TRUE(until([&] { return b.lead.held() || c.lead.held(); }));
  EXPECT_LE(world.now() - crashed, session_timeout + 500ms + 500ms);  // time-out, a tick, the hand-over
  auto& next = b.lead.held() ? b : c;
  EXPECT_GT(next.lead.fencing_token(), first);
  EXPECT_TRUE(GetParam() == kind::claim || b.lead.held()) << "in the order of their turn";
}

std::size_t entries_of(const char* directory) {
  const std::filesystem::directory_iterator first(directory);
  return static_cast<std::size_t>(std::distance(begin(first), end(first)));
}

TEST_P(ElectionsInSimulation, three_elect_and_elect_again_without_a_thread_a_socket_or_a_clock) {
  const auto threads = entries_of("/proc/self/task");
  const auto descriptors = entries_of("/proc/self/fd");
  std::vector<double> milliseconds;
  for (std::uint64_t seed = 1; seed <= 21; ++seed) {
    const auto began = std::chrono::steady_clock::now();
    simulation again({.seed = seed, .tick_time = 500ms});
    std::vector<std::unique_ptr<candidate>> three;
    for (const auto* id : {"a", "b", "c"}) {
      three.push_back(std::make_unique<candidate>(again, GetParam(), id));
      three.back()->campaign();
    }
    const auto leader = [&]() -> candidate* {
      for (const auto& one : three) {
        if (one->lead.held()) return one.get();
      }
      return nullptr;
    };
    ASSERT_TRUE(again.run_until([&] { return leader() != nullptr; }));
    auto* const first = leader();
    const auto token = first->lead.fencing_token();
    first->process.crash();
    ASSERT_TRUE(again.run_until([&] { return leader() != nullptr && leader() != first; }));
    EXPECT_GT(leader()->lead.fencing_token(), token);
    EXPECT_EQ(entries_of("/proc/self/task"), threads);
    EXPECT_EQ(entries_of("/proc/self/fd"), descriptors);
    milliseconds.push_back(std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - began).count());
  }
  std::sort(milliseconds.begin(), milliseconds.end());
  const auto median = milliseconds[milliseconds.size() / 2];
  std::cout << "election, crash, next election in simulation: median of 21 runs " << median << " ms\n";
  RecordProperty("median_ms", std::to_string(median));
}

TEST_P(ElectionsInSimulation, a_leader_without_network_knows_before_another_leads) {
  auto& a = add("a");
  auto& b = add("b");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  b.campaign();
  world.run_for(5s);
  const auto lost = a.lead.lost();
  a.process.cut();
  ASSERT_TRUE(until([&] { return !a.lead.held(); }));
  EXPECT_EQ(b.answers, 0);
  ASSERT_TRUE(until([&] { return lost.stop_requested(); }, 1s));
  ASSERT_TRUE(until([&] { return b.lead.held(); }));

  // And when it is back, it is a candidate like any other.
  a.process.heal();
  world.run_for(10s);
  EXPECT_FALSE(a.lead.held());
  EXPECT_EQ(own_nodes().size(), 1U);
  a.lead = {};
  a.campaign();
  world.run_for(1s);
  EXPECT_EQ(a.answers, 0);
  const auto second = b.lead.fencing_token();
  b.lead = {};
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  EXPECT_GT(a.lead.fencing_token(), second);
}

TEST_P(ElectionsInSimulation, a_lapsed_lease_removes_the_node_while_the_session_lives) {
  auto& a = add("a");
  auto& b = add("b");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  b.campaign();
  world.run_for(5s);
  const auto left = a.lead.remaining();
  a.process.cut();
  world.run_for(left + 1ms);
  EXPECT_FALSE(a.lead.held());
  a.process.heal();  // before the session's own end
  ASSERT_TRUE(until([&] { return b.lead.held(); }, 3s));
  EXPECT_EQ(a.zk.session().generation, 1U);
  EXPECT_EQ(own_nodes().size(), 1U);
  EXPECT_EQ(code_of(a.lead.release()), errc::ownership_lost);
}

TEST_P(ElectionsInSimulation, a_lost_reply_makes_no_second_candidate) {
  // Whichever request it is whose reply is lost.
  for (int skipped = 0; skipped < 8; ++skipped) {
    SCOPED_TRACE(skipped);
    auto& a = add("a");
    a.campaign();
    world.run_for(skipped * 400us);
    world.lose_next_reply(a.process);
    ASSERT_TRUE(until([&] { return a.lead.held(); }));
    EXPECT_EQ(own_nodes().size(), 1U);
    a.lead = {};
    ASSERT_TRUE(until([&] { return own_nodes().empty(); }));
    a.zk.close();
  }
}

TEST_P(ElectionsInSimulation, cancelling_leaves_nothing_at_any_moment) {
  auto& a = add("a");
  for (int moment = 0; moment < 60; ++moment) {
    for (const bool lossy : {false, true}) {
      SCOPED_TRACE(::testing::Message() << moment << (lossy ? " lossy" : ""));
      std::stop_source stop;
      a.campaign({.stop = stop.get_token()});
      world.run_for(moment * 150us);
      if (lossy) world.lose_next_reply(a.process);
      stop.request_stop();
      ASSERT_TRUE(until([&] { return a.answers == 1; }, 100ms)) << "the caller does not wait for the clean-up";
      EXPECT_EQ(a.problem.value_or(errc::cancelled), errc::cancelled);
      a.lead = {};
      ASSERT_TRUE(until([&] { return own_nodes().empty() && a.connected(); }));
      world.run_for(1s);  // the connection is lost again and again: it takes its time to come back
      EXPECT_TRUE(own_nodes().empty());
      EXPECT_EQ(a.answers, 1);
    }
  }
}

TEST_P(ElectionsInSimulation, a_wait_ends_at_its_deadline_also_without_network) {
  auto& a = add("a");
  auto& b = add("b");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  for (const bool cut : {false, true}) {
    if (cut) b.process.cut();
    const auto begun = world.now();
    b.campaign({.timeout = 700ms});
    ASSERT_TRUE(until([&] { return b.answers == 1; }));
    EXPECT_EQ(b.problem, errc::timed_out);
    EXPECT_GE(world.now() - begun, 700ms);
    EXPECT_LE(world.now() - begun, 710ms);
  }
  b.process.heal();
  world.run_for(10s);
  EXPECT_EQ(own_nodes().size(), 1U);
}

TEST_P(ElectionsInSimulation, a_candidate_goes_on_over_lost_sessions) {
  auto& a = add("a");
  auto& b = add("b");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  b.campaign();
  for (int i = 0; i < 3; ++i) {
    world.run_for(1s);
    world.expire_sessions(b.process);
  }
  world.run_for(2s);
  EXPECT_EQ(b.answers, 0);
  a.lead = {};
  ASSERT_TRUE(until([&] { return b.lead.held(); }));
  EXPECT_EQ(b.zk.session().generation, 4U);
}

TEST_P(ElectionsInSimulation, several_campaigns_on_one_client_take_their_turns) {
  auto& a = add("a");
  std::vector<grant> won;
  for (int i = 0; i < 3; ++i) {
    start_campaign(GetParam(), a.zk, "same", [&](result<grant> outcome) { won.push_back(std::move(outcome).value()); });
  }
  std::int64_t last = 0;
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(until([&] { return won.size() == static_cast<std::size_t>(i) + 1; }));
    world.run_for(1s);
    ASSERT_EQ(won.size(), static_cast<std::size_t>(i) + 1) << "two leaders";
    EXPECT_TRUE(won.back().held());
    EXPECT_GT(won.back().fencing_token(), last);
    last = won.back().fencing_token();
    won.back() = {};
  }
  ASSERT_TRUE(until([&] { return own_nodes().empty(); }));
}

TEST_P(ElectionsInSimulation, closing_the_client_ends_a_campaign) {
  auto& a = add("a");
  auto& b = add("b");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  b.campaign();
  world.run_for(1s);
  b.zk.close();
  ASSERT_TRUE(until([&] { return b.answers == 1; }));
  EXPECT_EQ(b.problem, errc::closed);
  b.campaign();
  ASSERT_TRUE(until([&] { return b.answers == 1; }));
  EXPECT_EQ(b.problem, errc::closed);
}

TEST_P(ElectionsInSimulation, only_while_refuses_a_former_leader) {
  auto& a = add("a");
  auto& b = add("b");
  a.campaign();
  ASSERT_TRUE(until([&] { return a.lead.held(); }));
  transaction write;
  write.only_while(a.lead).create("/written", "by a");
  world.expire_sessions(a.process);  // out of turn: a does not know yet that it leads no more
  b.campaign();
  ASSERT_TRUE(world.run_until([&] { return b.lead.held(); }));
  std::optional<errc> code;
  ASSERT_TRUE(world.run_until([&] { return a.connected(); }));
  a.zk.async_commit(std::move(write), [&](result<std::vector<transaction_result>> done) {
    code = done ? errc::ok : done.error().code();
  });
  ASSERT_TRUE(world.run_until([&] { return code.has_value(); }));
  EXPECT_EQ(*code, errc::ownership_lost);
  EXPECT_TRUE(world.nodes("/written").empty());
}

TEST_P(ElectionsInSimulation, blocking_forms_give_would_deadlock) {
  auto& a = add("a");
  EXPECT_EQ(code_of(leader_election(a.zk, {.path = "/e"}).campaign()), errc::would_deadlock);
  EXPECT_EQ(code_of(leader_election(a.zk, {.path = "/e"}).participants()), errc::would_deadlock);
  EXPECT_EQ(code_of(shared_mutex(a.zk, {.path = "/e"}).acquire_shared()), errc::would_deadlock);
  EXPECT_EQ(code_of(mutex(a.zk, {.path = "/e"}).acquire()), errc::would_deadlock);
  EXPECT_EQ(code_of(mutex(a.zk, {.path = "/e"}).try_acquire()), errc::would_deadlock);
  EXPECT_EQ(code_of(mutex(a.zk, {.path = "/e"}).contenders()), errc::would_deadlock);
  EXPECT_EQ(code_of(claim_election(a.zk, {.path = "/e"}).get_or_become_leader()), errc::would_deadlock);
}

TEST_P(ElectionsInSimulation, observers_see_every_leader) {
  if (GetParam() != kind::leader && GetParam() != kind::claim) GTEST_SKIP() << "has no observers";
  auto& a = add("a");
  auto& b = add("b");
  auto& watcher = add("watcher");
  std::vector<std::string> seen;
  const auto note = [&](const leader_change& now) {
    seen.push_back(now.problem ? std::string(to_string(now.problem->code())) : now.leader ? now.leader->id : "-");
    if (!now.problem && now.state == freshness::suspended) seen.back() += "?";
  };
  auto observation = GetParam() == kind::leader
                         ? leader_election(watcher.zk, {.path = "/e"}).observe(note)
                         : claim_election(watcher.zk, {.path = "/e/c", .epoch_path = "/epoch"}).observe(note);
  ASSERT_TRUE(until([&] { return seen.size() == 1; }));
  a.campaign();
  ASSERT_TRUE(until([&] { return seen.size() == 2; }));
  b.campaign();
  world.run_for(1s);
  world.expire_sessions(watcher.process);
  world.drop_connections(a.process);
  world.run_for(3s);
  EXPECT_THAT(seen, ::testing::ElementsAre("-", "a", "a?", "a"));
  a.process.crash();
  ASSERT_TRUE(until([&] { return seen.back() == "b"; }));
  ASSERT_TRUE(until([&] { return b.lead.held(); })) << "others may hear of it first";
  b.lead = {};
  ASSERT_TRUE(until([&] { return seen.back() == "-"; }));
  observation.cancel();
  b.campaign();
  world.run_for(1s);
  EXPECT_EQ(seen.back(), "-");
}

std::string name_of(const ::testing::TestParamInfo<kind>& of) {
  constexpr std::array names = {"leader", "claim", "mutex", "writer", "reader"};
  return names.at(static_cast<std::size_t>(of.param));
}

TEST(ClaimElectionInSimulation, a_leader_whose_node_was_just_removed_sets_no_data) {
  simulation world;
  auto zk = world.add_process().connect({.session_timeout = session_timeout}).value();
  auto administrator = world.add_process().connect({.session_timeout = session_timeout}).value();
  std::optional<leadership> lead;
  claim_election(zk, {.path = "/c", .epoch_path = "/epoch"}).async_campaign([&](result<leadership> won) {
    if (won) lead.emplace(*std::move(won));
  });
  ASSERT_TRUE(world.run_until([&] { return lead.has_value(); }));
  administrator.async_remove("/c", any_version, [](const result<void>&) {});
  ASSERT_TRUE(world.run_until([&] { return world.nodes("/c").empty(); }));
  ASSERT_TRUE(lead->held()) << "the notification is on its way";
  std::optional<errc> how;
  lead->async_set_data("late", [&](const result<void>& answer) { how = code_of(answer); });
  ASSERT_TRUE(world.run_until([&] { return how.has_value(); }));
  EXPECT_EQ(how, errc::ownership_lost);
}

INSTANTIATE_TEST_SUITE_P(All, ElectionsInSimulation,
                         ::testing::Values(kind::leader, kind::claim, kind::mutex, kind::writer), name_of);

/// Candidates may not create a guard znode below the epoch znode, so no guard shows whose claim the server has applied.
struct unguarded_claims {
  simulation world;
  candidate a{world, kind::claim, "same"};
  candidate b{world, kind::claim, "same"};

  unguarded_claims() {
    const create_options no_children{.acl = {{perms::read | perms::write, "world", "anyone"}}};
    EXPECT_TRUE(wait_for<created>(world, [&](auto done) { b.zk.async_create("/e", "", {}, std::move(done)); }));
    EXPECT_TRUE(
        wait_for<created>(world, [&](auto done) { b.zk.async_create("/epoch", "7", no_children, std::move(done)); }));
    EXPECT_TRUE(world.run_until([&] { return a.connected(); }));
  }
};

TEST(ClaimElectionInSimulation, a_candidate_whose_claim_was_lost_does_not_lead_by_the_claim_of_another_session) {
  for (std::size_t skipped = 0; skipped < 8; ++skipped) {  // One of these requests is the claim.
    SCOPED_TRACE(skipped);
    unguarded_claims in;
    in.a.process.refuse(0, true);
    in.world.lose_next_request(in.a.process, skipped);
    in.a.campaign();
    in.world.run_for(100ms);
    in.b.campaign();
    in.world.run_for(100ms);
    in.a.process.refuse(0, false);
    in.world.run_for(session_timeout);
    EXPECT_EQ(in.a.zk.session().generation, 1U);
    EXPECT_NE(in.a.lead.held(), in.b.lead.held()) << "exactly one leads";
  }
}

TEST(ClaimElectionInSimulation, two_campaigns_of_one_client_do_not_both_lead_by_a_claim_whose_reply_was_lost) {
  for (std::size_t skipped = 0; skipped < 12; ++skipped) {  // One of these requests is the claim that wins.
    SCOPED_TRACE(skipped);
    unguarded_claims in;
    std::vector<grant> won;
    in.world.lose_next_reply(in.a.process, skipped);
    for (int i = 0; i < 2; ++i) {
      start_campaign(kind::claim, in.a.zk, "same", [&](result<grant> outcome) {
        if (outcome) won.push_back(*std::move(outcome));
      });
    }
    in.world.run_for(session_timeout);
    EXPECT_EQ(std::ranges::count_if(won, [](const grant& one) { return one.held(); }), 1);
  }
}

/// Recipes whose order is that of sequence numbers.
struct QueuesInSimulation : ElectionsInSimulation {
  void SetUp() override {
    add("first").campaign();
    ASSERT_TRUE(until([&] { return holders() == 1; }));
  }
  /// Somebody who gets this number.
  candidate& numbered(std::int32_t number) {
    EXPECT_TRUE(world.set_next_sequence("/e", number));
    auto& one = add(std::to_string(number));
    one.campaign();
    EXPECT_TRUE(until([&] { return one.problem || own_nodes().size() == all.size(); }));
    world.run_for(100ms);
    return one;
  }
};

TEST_P(QueuesInSimulation, nobody_leads_by_the_last_number_which_all_get_who_come_later) {
  constexpr auto last = std::numeric_limits<std::int32_t>::max();
  for (int i = 0; i < 8; ++i) EXPECT_EQ(numbered(last).problem, errc::data_inconsistency);
  EXPECT_TRUE(until([&] { return own_nodes().size() == 1; })) << "they leave nothing";
  EXPECT_EQ(holders(), 1);
}

TEST_P(QueuesInSimulation, the_order_holds_up_to_the_end_of_the_counter_and_negative_numbers_fail) {
  constexpr auto last = std::numeric_limits<std::int32_t>::max();
  (void)all[0]->lead.release();
  all.clear();
  ASSERT_TRUE(until([&] { return own_nodes().empty(); }));
  std::vector<candidate*> order{&numbered(last - 2), &numbered(last - 1)};
  for (const auto number : {-last - 1, -last}) EXPECT_EQ(numbered(number).problem, errc::data_inconsistency);
  for (auto* next : order) {
    ASSERT_TRUE(until([&] { return next->lead.held(); })) << next->id;
    EXPECT_EQ(holders(), 1);
    (void)next->lead.release();
  }
}

INSTANTIATE_TEST_SUITE_P(Queues, QueuesInSimulation, ::testing::Values(kind::leader, kind::mutex, kind::writer),
                         [](const auto& of) {
                           return of.param == kind::leader ? "leader" : of.param == kind::mutex ? "mutex" : "writer";
                         });

}  // namespace
}  // namespace zkr::testing
