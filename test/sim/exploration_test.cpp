#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <sstream>

#include "client/lease/grant_state.hpp"
#include "core/virtual_scheduler.hpp"
#include "sim/subjects/subjects.hpp"
#include "testing/exploration/network/resumed_sessions.hpp"
#include "testing/exploration/referee.hpp"
#include "testing/exploration/schedule.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"

namespace zkr::testing {
namespace {

using ::testing::HasSubstr;
using namespace std::chrono_literals;

// ---- the recipes ----------------------------------------------------------------------------------------------------

class ExplorationOf : public ::testing::TestWithParam<exploration_subject> {};

TEST_P(ExplorationOf, keeps_every_promise_in_sessions_that_are_resumed_with_other_timeouts) {
  for (std::uint64_t seed = 1; seed <= 79; seed += 2) {
    const auto run = play(GetParam(), with_resumed_sessions(draw_schedule(seed)));
    ASSERT_FALSE(run.violated) << run.violated->invariant << ": " << run.violated->text << '\n' << timeline(run);
  }
}

TEST_P(ExplorationOf, keeps_every_promise) {
  std::size_t grants = 0;
  std::size_t overlaps = 0;
  std::size_t together = 0;
  std::array<std::size_t, step_kinds> done{};
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const auto run = play(GetParam(), draw_schedule(seed));
    grants += run.grants;
    overlaps += run.overlaps;
    together += run.together;
    for (std::size_t i = 0; i < step_kinds; ++i) done[i] += run.done[i];
    ASSERT_FALSE(run.violated) << run.violated->invariant << ": " << run.violated->text << '\n' << timeline(run);
  }
  EXPECT_GT(grants, 300U * 4);
  EXPECT_GT(overlaps, 0U) << "outside of the assumptions two hold now and then";
  EXPECT_EQ(together > 0, static_cast<bool>(GetParam().acquire_shared)) << together << " times";
  // The readers of mutex_long_queue all begin as writers, so they rarely hold the lock together.
  EXPECT_EQ(together > 100, GetParam().name.starts_with("shared_mutex")) << together << " times";
  for (std::size_t i = 0; i < step_kinds; ++i) {
    const auto kind = static_cast<step_kind>(i);
    EXPECT_TRUE(is_rare(kind) ? done[i] == 0 : done[i] > 20) << to_string(kind) << ' ' << done[i];
  }
}

TEST_P(ExplorationOf, the_same_seed_gives_the_same_history) {
  std::set<std::uint64_t> digests;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto first = play(GetParam(), draw_schedule(seed));
    const auto again = play(GetParam(), draw_schedule(seed));
    EXPECT_EQ(timeline(first), timeline(again));
    EXPECT_EQ(first.history, again.history);
    digests.insert(digest(first));
  }
  EXPECT_EQ(digests.size(), 20U);
}

INSTANTIATE_TEST_SUITE_P(Recipes, ExplorationOf, ::testing::ValuesIn(grant_subjects()),
                         [](const auto& of) { return of.param.name; });

TEST(Exploration, of_a_recipe_of_ones_own) {
  std::size_t runs = 0;
  // sample own_recipe
  const exploration_subject jobs{
      .name = "jobs",
      .acquire =
          [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
            mutex(client, {.path = "/jobs", .id = id})
                .async_acquire(
                    [done = std::move(done)](result<held_lock> got) mutable {
                      if (!got) return done(std::move(got).error());
                      done(grant(std::move(*got)));
                    },
                    std::move(wait));
          },
      .own_nodes = {"/jobs/"}};

  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto run = play(jobs, draw_schedule(seed));
    ++runs;
    if (!run.violated) continue;
    const auto least = shrink(jobs, run.schedule, run.violated->invariant);
    FAIL() << timeline(play(jobs, least));
  }
  // end
  EXPECT_EQ(runs, 20U);
}

// ---- broken ones ----------------------------------------------------------------------------------------------------

/// The real election, whose deadlines are forgotten.
exploration_subject patient_for_ever() {
  auto broken = leader_election_subject();
  broken.acquire = [real = broken.acquire](const operations& client, const std::string& id, handler<grant> done,
                                           call_options wait) {
    wait.timeout.reset();
    real(client, id, std::move(done), std::move(wait));
  };
  return broken;
}

/// The real election, whose holders never notice that they have lost it.
exploration_subject believer() {
  auto broken = leader_election_subject();
  broken.acquire = [real = broken.acquire](const operations& client, const std::string& id, handler<grant> done,
                                           call_options wait) {
    auto believe = [client, done = std::move(done)](result<grant> won) mutable {
      if (!won) return done(std::move(won).error());
      static detail::virtual_scheduler no_clock;
      auto for_ever = std::make_shared<detail::lease_cell>();
      for_ever->valid_until = no_deadline;
      detail::grant_state::origin from{
          .path = won->path(), .fencing_token = won->fencing_token(), .check_path = won->path()};
      auto release = [kept = std::make_shared<grant>(*std::move(won))](recipes::release_of, handler<void> released) {
        kept->async_release(std::move(released));
      };
      done(grant(std::make_shared<detail::grant_state>(std::move(from), client, no_clock, std::move(for_ever), 1,
                                                       std::move(release))));
    };
    real(client, id, std::move(believe), std::move(wait));
  };
  return broken;
}

/// What a run without a single fault finds wrong with the election where its parts are these.
std::string_view wrong_with(const decltype(exploration_subject::acquire)& acquire,
                            const decltype(exploration_subject::observe)& observe = {}) {
  auto broken = leader_election_subject();
  broken.acquire = acquire;
  broken.observe = observe;
  const auto run = play(broken, {.contenders = 2});
  return run.violated ? run.violated->invariant : "nothing";
}

TEST(Player, sees_what_is_wrong_without_any_fault) {
  const auto real = leader_election_subject();
  EXPECT_EQ(wrong_with(real.acquire, real.observe), "nothing");
  EXPECT_EQ(wrong_with(real.acquire, [](const operations&, const auto&) { return subscription(); }), "convergence");
  EXPECT_EQ(wrong_with([](const operations&, const std::string&, const handler<grant>&, const call_options&) {}),
            "recovery");
  EXPECT_EQ(wrong_with([](const operations&, const std::string&, handler<grant> done, const call_options&) {
              done(error(errc::cancelled));
              done(error(errc::cancelled));
            }),
            "one answer");
  EXPECT_EQ(wrong_with([&](operations client, const std::string& id, handler<grant> done, call_options wait) {
              real.acquire(
                  client, id,
                  [client, done = std::move(done)](result<grant> won) mutable {
                    client.async_create("/e/left", {}, {}, [](const result<created>&) {});
                    done(std::move(won));
                  },
                  std::move(wait));
            }),
            "nothing is left");
}

TEST(Player, sees_readers_that_pass_for_writers) {
  auto broken = shared_mutex_subject();
  EXPECT_FALSE(play(broken, {.contenders = 4}).violated);
  broken.acquire = std::exchange(broken.acquire_shared, nullptr);
  const auto run = play(broken, draw_schedule(1));
  ASSERT_TRUE(run.violated);
  EXPECT_EQ(run.violated->invariant, "one holder");
}

TEST(Player, tells_readers_from_writers) {
  exploration_schedule schedule{.contenders = 2};
  schedule.steps = {{.at = 100ms, .kind = step_kind::acquire, .whom = 0, .mode = grant_mode::shared},
                    {.at = 200ms, .kind = step_kind::acquire, .whom = 1, .mode = grant_mode::shared},
                    {.at = 300ms, .kind = step_kind::write, .whom = 0}};
  const auto shared = play(shared_mutex_subject(), schedule);
  EXPECT_FALSE(shared.violated);
  EXPECT_EQ(shared.together, 1U);
  EXPECT_EQ(shared.overlaps, 0U);
  EXPECT_THAT(timeline(shared), HasSubstr("b  shared acquisition 1 begins"));
  EXPECT_THAT(picture(shared), HasSubstr("fill=\"#8fd0a6\"><title>grant, token"));
  EXPECT_THAT(timeline(play(mutex_subject(), schedule)), ::testing::Not(HasSubstr("shared"))) << "it has writers only";
}

TEST(Player, counts_who_watches_a_node_where_nobody_gives_up) {
  auto herd = claim_election_subject();  // all who wait watch the one node, as Kafka's controllers do
  EXPECT_FALSE(play(herd, {.contenders = 4}).violated);
  herd.most_watchers = 2;
  const auto run = play(herd, {.contenders = 4});
  ASSERT_TRUE(run.violated);
  EXPECT_EQ(run.violated->invariant, "no herd");
  exploration_schedule with_faults{.contenders = 4};
  with_faults.steps = {{.at = 1s, .kind = step_kind::pause, .span = 10ms}};
  EXPECT_FALSE(play(herd, with_faults).violated) << "there, watches of those who have gone may be left";
}

TEST(Schedule, of_meeting_faults_has_an_ensemble_and_short_sessions) {
  for (std::uint64_t seed = 5; seed < 400; seed += 8) {
    const auto drawn = draw_schedule(seed);
    EXPECT_EQ(drawn.where, regime::inside);
    EXPECT_EQ(drawn.world.servers, 3U);
    EXPECT_GE(drawn.session_timeout, 2 * drawn.world.tick_time);
    EXPECT_LE(drawn.session_timeout, 4 * drawn.world.tick_time);
    EXPECT_TRUE(std::is_sorted(drawn.steps.begin(), drawn.steps.end(),
                               [](const step& a, const step& b) { return a.at < b.at; }));
  }
}

TEST(Schedule, with_a_long_timeout_keeps_every_promise) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    const auto drawn = draw_long_schedule(seed);
    EXPECT_GE(drawn.session_timeout, 30s);
    EXPECT_LT(draw_schedule(seed).session_timeout, 30s);
    const auto run = play(mutex_subject(), drawn);
    EXPECT_FALSE(run.violated) << timeline(run);
  }
}

/// The first run from seed 1 on that violates something, inside of the assumptions.
std::optional<exploration_run> first_violation(const exploration_subject& of) {
  for (std::uint64_t seed = 1; seed < 400; seed += 2) {
    auto run = play(of, draw_schedule(seed));
    if (run.violated) return run;
  }
  return std::nullopt;
}

/// Whether no step can be left out.
bool is_least(const exploration_subject& of, const exploration_schedule& schedule, std::string_view invariant) {
  for (std::size_t i = 0; i < schedule.steps.size(); ++i) {
    auto without = schedule;
    without.steps.erase(without.steps.begin() + static_cast<std::ptrdiff_t>(i));
    const auto run = play(of, without);
    if (run.violated && run.violated->invariant == invariant) return false;
  }
  return true;
}

TEST(Shrinking, leaves_the_wait_whose_deadline_is_forgotten) {
  const auto subject = patient_for_ever();
  const auto found = first_violation(subject);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->violated->invariant, "answers on time");
  const auto least = shrink(subject, found->schedule, found->violated->invariant);
  // The wait, and at most two steps that make it last.
  EXPECT_LE(least.steps.size(), 3U) << timeline(play(subject, least));
  EXPECT_TRUE(std::any_of(least.steps.begin(), least.steps.end(),
                          [](const step& one) { return one.kind == step_kind::acquire && one.span > 0s; }));
  EXPECT_TRUE(is_least(subject, least, found->violated->invariant));
}

TEST(Shrinking, leaves_what_makes_two_hold_where_a_loss_is_not_noticed) {
  const auto subject = believer();
  const auto found = first_violation(subject);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->violated->invariant, "one holder");
  const auto least = shrink(subject, found->schedule, found->violated->invariant);
  const auto run = play(subject, least);
  ASSERT_TRUE(run.violated);
  EXPECT_LE(least.steps.size(), 4U) << timeline(run);
  EXPECT_TRUE(is_least(subject, least, found->violated->invariant));
  EXPECT_THAT(timeline(run), HasSubstr("VIOLATED: one holder: 2 holders at the same time"));
}

TEST(Shrinking, stops_after_the_runs_that_it_may_use) {
  const auto subject = patient_for_ever();
  const auto found = first_violation(subject);
  ASSERT_TRUE(found);
  EXPECT_EQ(shrink(subject, found->schedule, found->violated->invariant, {}, 0).steps, found->schedule.steps);
}

// ---- what is counted -----------------------------------------------------------------------------------------------

TEST(Transitions, are_counted_by_their_words) {
  const std::string copy = "idle";  // the same word at another place
  transition_set some;
  EXPECT_TRUE(some.empty());
  some.add({"recipe", "idle", "start", "", "creating"});
  some.add({"recipe", "idle", "start", "", "creating"}, 2);
  some.add({"recipe", copy, "start", "", "creating"});
  some.add({"recipe", "creating", "create", "ok", "listing"});
  transition_set all;
  all.add(some);
  all.add(some);
  const auto counts = all.all();
  ASSERT_EQ(counts.size(), 2U);
  EXPECT_EQ(counts[0].what, (transition{"recipe", "creating", "create", "ok", "listing"}));
  EXPECT_EQ(counts[0].times, 2U);
  EXPECT_EQ(counts[1].times, 8U);
}

TEST(Transitions, of_more_than_a_set_begins_with_are_all_kept) {
  std::vector<std::string> words;
  for (int i = 0; i < 1000; ++i) words.push_back(std::to_string(i));
  transition_set set;
  for (const auto& word : words) set.add({"recipe", word, "start", "", "creating"});
  EXPECT_EQ(set.all().size(), 1000U);
}

TEST(Transitions, of_machines_and_sessions_are_in_a_run) {
  exploration_schedule schedule{.contenders = 1};
  schedule.steps = {{.at = 100ms, .kind = step_kind::acquire, .whom = 0},
                    {.at = 200ms, .kind = step_kind::cut, .whom = 0, .span = 7s}};
  const auto run = play(mutex_subject(), schedule);
  EXPECT_FALSE(run.violated);
  std::vector<transition> taken;
  for (const auto& one : run.transitions.all()) taken.push_back(one.what);
  EXPECT_THAT(taken, ::testing::IsSupersetOf<transition>({
                         {"recipe", "idle", "start", "", "creating"},
                         {"recipe", "creating", "create", "no_node", "creating"},
                         {"recipe", "creating", "create", "ok", "listing"},
                         {"recipe", "listing", "list", "ok", "granting"},
                         {"recipe", "granting", "grant_given", "", "held"},
                         {"recipe", "held", "grant_ended", "lapsed", "leaving"},
                         {"recipe", "leaving", "session_over", "", "ended"},
                         {"session", "connecting", "session", "ok", "connected"},
                         {"session", "suspended", "session", "timed_out", "lost"},
                     }));
}

// ---- the rules ------------------------------------------------------------------------------------------------------

std::string_view verdict(const referee& of) { return of.violated() ? of.violated()->invariant : "none"; }

TEST(Referee, two_holders_are_a_violation_inside_and_counted_outside) {
  referee inside(regime::inside);
  EXPECT_FALSE(inside.held_now(1));
  EXPECT_TRUE(inside.held_now(2));
  EXPECT_EQ(verdict(inside), "one holder");
  referee outside(regime::outside);
  EXPECT_TRUE(outside.held_now(2));
  EXPECT_FALSE(outside.held_now(2)) << "the same two";
  EXPECT_EQ(verdict(outside), "none");
}

TEST(Referee, as_many_hold_as_there_are_permits_and_their_tokens_have_no_order) {
  referee two(regime::inside, 2);
  EXPECT_FALSE(two.held_now(2));
  const auto first = two.began();
  two.given(first, 7, true);
  two.given(two.began(), 6, true);
  two.used(7);
  two.used(6);
  two.landed({{7, 90}, {6, 91}});
  EXPECT_EQ(verdict(two), "none");
  auto twice = two;
  twice.given(twice.began(), 7, true);
  EXPECT_EQ(verdict(twice), "tokens grow") << "the same token";
  EXPECT_TRUE(two.held_now(3));
  EXPECT_EQ(verdict(two), "one holder");
}

TEST(Referee, tokens_grow) {
  for (const auto where : {regime::inside, regime::outside}) {
    referee one(where);
    const auto first = one.began();
    one.given(first, 7, true);
    const auto second = one.began();
    one.given(second, 6, false);
    EXPECT_EQ(verdict(one), "tokens grow") << "the acquisition began after 7 was handed out";

    referee twice(where);
    const auto a = twice.began();
    const auto b = twice.began();
    twice.given(a, 7, true);
    twice.given(b, 7, false);
    EXPECT_EQ(verdict(twice), "tokens grow");
  }
  referee late(regime::outside);
  const auto a = late.began();
  const auto b = late.began();
  late.given(b, 8, true);
  late.given(a, 7, true);
  EXPECT_EQ(verdict(late), "none") << "handed out late, outside";
}

TEST(Referee, readers_hold_together_and_never_beside_a_writer) {
  referee one(regime::inside);
  EXPECT_FALSE(one.held_now(0, 1));
  EXPECT_FALSE(one.held_now(0, 3));
  EXPECT_FALSE(one.held_now(1, 0));
  EXPECT_EQ(verdict(one), "none");
  EXPECT_TRUE(one.held_now(1, 1));
  EXPECT_EQ(verdict(one), "one holder");
  referee late(regime::inside);
  EXPECT_FALSE(late.held_now(0, 2));
  EXPECT_TRUE(late.held_now(1, 2)) << "a writer that does not wait for readers";
}

TEST(Referee, a_readers_token_is_compared_with_writers_only) {
  referee one(regime::inside);
  const auto a = one.began();
  const auto b = one.began();
  one.given(a, 8, true, grant_mode::shared);
  one.given(b, 7, true, grant_mode::shared);
  one.used(8);
  one.used(7);
  one.landed({{8, 90}, {7, 91}, {8, 92}});
  EXPECT_EQ(verdict(one), "none") << "readers among themselves";

  auto writer = one;
  writer.given(writer.began(), 6, true);
  EXPECT_EQ(verdict(writer), "tokens grow") << "a writer after readers";

  one.given(one.began(), 10, true);
  auto reader = one;
  reader.given(reader.began(), 9, true, grant_mode::shared);
  EXPECT_EQ(verdict(reader), "tokens grow") << "a reader after a writer";

  auto user = one;
  user.used(10);
  EXPECT_EQ(verdict(user), "none");
  user.used(8);
  EXPECT_EQ(verdict(user), "one holder") << "a reader's write after a writer's";

  one.landed({{7, 90}, {10, 91}, {8, 92}});
  EXPECT_EQ(verdict(one), "only_while");
}

TEST(Referee, a_wiped_server_begins_anew) {
  referee one(regime::outside);
  one.given(one.began(), 700, true);
  one.wiped();
  one.given(one.began(), 3, true);
  EXPECT_EQ(verdict(one), "none");
}

TEST(Referee, an_ended_grant_never_comes_back) {
  referee one(regime::outside);
  one.ended_grant(7, false);
  EXPECT_EQ(verdict(one), "none");
  one.ended_grant(7, true);
  EXPECT_EQ(verdict(one), "ended is ended");
}

TEST(Referee, no_guarded_write_lands_after_one_of_a_newer_grant) {
  referee one(regime::outside);
  one.landed({{7, 0}, {7, 1}, {9, 2}, {12, 3}});
  EXPECT_EQ(verdict(one), "none");
  one.landed({{7, 0}, {9, 1}, {7, 2}});
  EXPECT_EQ(verdict(one), "only_while");
}

TEST(Referee, a_holder_writes_elsewhere_before_its_successor) {
  referee one(regime::inside);
  one.used(7);
  one.used(9);
  EXPECT_EQ(verdict(one), "none");
  one.used(7);
  EXPECT_EQ(verdict(one), "one holder");
}

TEST(Referee, no_session_ends_under_its_lease) {
  referee inside(regime::inside);
  inside.outlived();
  EXPECT_EQ(verdict(inside), "leases");
  referee outside(regime::outside);
  outside.outlived();
  EXPECT_EQ(verdict(outside), "none");
}

/// What is said of one write that was told to be `what`, and that landed so many times.
std::string_view told_of(referee::told what, std::size_t times, bool wiped = false) {
  referee one(regime::outside);
  (void)one.began();
  const auto task = one.began();
  if (wiped) one.wiped();
  one.written(task, what);
  one.landed(std::vector<referee::landed_write>(times, {7, task}));
  return verdict(one);
}

TEST(Referee, writes_are_what_their_callers_were_told) {
  using told = referee::told;
  EXPECT_EQ(told_of(told::applied, 1), "none");
  EXPECT_EQ(told_of(told::not_applied, 0), "none");
  EXPECT_EQ(told_of(told::nothing, 0), "none");
  EXPECT_EQ(told_of(told::nothing, 1), "none");
  EXPECT_EQ(told_of(told::applied, 0), "writes as told");
  EXPECT_EQ(told_of(told::applied, 2), "writes as told");
  EXPECT_EQ(told_of(told::not_applied, 1), "writes as told");
  EXPECT_EQ(told_of(told::nothing, 2), "writes as told");
  EXPECT_EQ(told_of(told::applied, 0, true), "none") << "the server has lost it";
}

TEST(Referee, every_call_ends_exactly_once) {
  referee twice(regime::outside);
  const auto call = twice.began();
  twice.answered(call);
  twice.finished();
  EXPECT_EQ(verdict(twice), "none");
  twice.answered(call);
  EXPECT_EQ(verdict(twice), "one answer");

  referee never(regime::outside);
  const auto lost = never.began();
  auto forgiven = never;
  forgiven.forgive(lost);
  forgiven.finished();
  EXPECT_EQ(verdict(forgiven), "none") << "of a dead process";
  never.finished();
  EXPECT_EQ(verdict(never), "one answer");
}

// ---- what is shown --------------------------------------------------------------------------------------------------

exploration_run a_short_one() {
  exploration_schedule schedule{.contenders = 2};
  schedule.steps = {{.at = 100ms, .kind = step_kind::acquire, .whom = 0},
                    {.at = 200ms, .kind = step_kind::acquire, .whom = 1},
                    {.at = 250ms, .kind = step_kind::release, .whom = 1},
                    {.at = 300ms, .kind = step_kind::cut, .whom = 0, .span = 6s}};
  return play(leader_election_subject(), schedule);
}

TEST(Timeline, tells_what_happened_in_order) {
  const auto run = a_short_one();
  EXPECT_FALSE(run.violated);
  std::vector<std::string> told;
  std::string line;
  for (std::istringstream lines(timeline(run)); std::getline(lines, line);) {
    if (line.find("session") == std::string::npos || told.empty()) told.push_back(line.substr(told.empty() ? 0 : 16));
  }
  told.resize(11);
  EXPECT_THAT(told,
              ::testing::ElementsAre("seed 1, inside the assumptions, 2 contenders, 1 server, session timeout 4 s",
                                     "a  sees no holder", "a  * acquire", "a  acquisition 0 begins",
                                     "a  acquisition 0 succeeds, token 6", "a  sees a holder, token 6", "b  * acquire",
                                     "b  acquisition 1 begins", "a  * no network for 6.000 s",
                                     "a  no longer holds, token 6", "b  acquisition 1 succeeds, token 7"))
      << "the release by one who holds nothing is none";
}

TEST(Picture, has_a_lane_for_the_servers_of_an_ensemble) {
  exploration_schedule schedule{.contenders = 2, .world = {.servers = 3}};
  schedule.steps = {{.at = 2s, .kind = step_kind::kill_server, .whom = 1, .span = 1s},
                    {.at = 3s, .kind = step_kind::stall_server, .whom = 7, .span = 1s}};
  const auto run = play(leader_election_subject(), schedule);
  EXPECT_FALSE(run.violated);
  EXPECT_THAT(timeline(run), HasSubstr("* server 1 is killed for 1.000 s"));
  EXPECT_THAT(timeline(run), ::testing::Not(HasSubstr("server 7"))) << "there is none";
  EXPECT_THAT(picture(run), HasSubstr("y=\"187\" font-size=\"8\" fill=\"#d9534f\">kill_server<"))
      << "below both contenders";
}

TEST(Picture, has_a_lane_a_contender_bars_and_marks) {
  const auto text = picture(a_short_one());
  EXPECT_THAT(text, ::testing::StartsWith("<svg "));
  EXPECT_THAT(text, ::testing::EndsWith("</svg>\n"));
  EXPECT_THAT(text, HasSubstr(">a</text>"));
  EXPECT_THAT(text, HasSubstr(">b</text>"));
  EXPECT_THAT(text, HasSubstr("<title>grant, token 6</title>"));
  EXPECT_THAT(text, HasSubstr("<title>no network for 6.000 s</title>"));
  EXPECT_THAT(text, HasSubstr("no more faults"));
  EXPECT_THAT(text, ::testing::Not(HasSubstr("violated")));
}

}  // namespace
}  // namespace zkr::testing
