#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "sim/subjects/subjects.hpp"
#include "sim/subjects/write_book.hpp"

// Recipes that hand out no grants, explored as works.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

class WorkWith : public ::testing::TestWithParam<exploration_subject> {};

TEST_P(WorkWith, keeps_every_promise) {
  std::size_t done = 0;
  std::size_t failed = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const auto run = play(GetParam(), draw_schedule(seed));
    ASSERT_FALSE(run.violated) << run.violated->invariant << ": " << run.violated->text << '\n' << timeline(run);
    for (const auto& one : run.history) {
      if (one.what == history_entry::kind::answered) ++(one.value == 0 ? done : failed);
    }
  }
  EXPECT_GT(done, 100U * 2);
  EXPECT_GT(failed, 20U) << "no fault hit anything";
}

TEST_P(WorkWith, the_same_seed_gives_the_same_history) {
  std::set<std::uint64_t> digests;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    const auto first = play(GetParam(), draw_schedule(seed));
    EXPECT_EQ(timeline(first), timeline(play(GetParam(), draw_schedule(seed))));
    digests.insert(digest(first));
  }
  EXPECT_EQ(digests.size(), 10U);
}

INSTANTIATE_TEST_SUITE_P(Recipes, WorkWith, ::testing::ValuesIn(work_subjects()),
                         [](const auto& of) { return of.param.name; });

TEST(SemaphoreCrowd, wakes_its_waiters_in_many_runs) {
  int runs = 0;
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    const auto steps = play(semaphore_crowd_subject(), draw_schedule(seed)).transitions.all();
    const auto is_wake_up = [](const auto& one) { return one.what.from == "waking" && one.what.event == "set"; };
    runs += std::any_of(steps.begin(), steps.end(), is_wake_up) ? 1 : 0;
  }
  EXPECT_GE(runs, 15);
}

TEST(TakeoverElection, has_one_leader_with_clocks_at_the_limits_of_the_guarantee) {
  const exploration_bounds limits;
  for (std::uint64_t seed = 1; seed < 200; seed += 2) {  // Odd seeds respect the assumptions.
    auto schedule = draw_schedule(seed);
    if (schedule.session_timeout < limits.least_ticks * schedule.world.tick_time) continue;
    schedule.clock_rates.clear();
    for (std::size_t i = 0; i < schedule.contenders; ++i)
      schedule.clock_rates.push_back((i + seed / 2) % 2 == 0 ? limits.slowest_clock : limits.fastest_clock);
    const auto run = play(takeover_election_subject(), schedule);
    ASSERT_FALSE(run.violated) << seed << ' ' << run.violated->invariant << ": " << run.violated->text;
  }
}

// ---- broken ones ----------------------------------------------------------------------------------------------------

/// Reads the root at each step, and is wrong in one way.
class odd_work final : public exploration_work {
 public:
  enum class fault { none, answers_twice, answers_never, ignores_its_deadline, fails, never_settles };
  explicit odd_work(fault what) : what_(what) {}

  void join(const work_place& at) override { at_ = at; }
  bool act(std::size_t /*who*/, const step& /*what*/, const call_options& wait) override {
    auto done = at_.call<stat_t>("read", [](const result<stat_t>&) {});
    if (what_ == fault::answers_twice) done(stat_t{});
    if (what_ == fault::answers_never) return true;
    if (what_ == fault::fails) broken("a promise", "it is broken");
    at_.client.async_exists("/", std::move(done), {}, what_ == fault::ignores_its_deadline ? call_options{} : wait);
    return true;
  }
  bool settled() override { return what_ != fault::never_settles; }

 private:
  const fault what_;
  work_place at_;
};

/// What a run of one who reads, in time or while cut off, finds wrong.
std::string_view wrong_with(odd_work::fault what) {
  const exploration_subject odd{.name = "odd", .work = [what](const simulation&, const exploration_schedule&) {
                                  return std::unique_ptr<exploration_work>(std::make_unique<odd_work>(what));
                                }};
  exploration_schedule schedule{.contenders = 1};
  schedule.steps = {{.at = 100ms, .kind = step_kind::cut, .span = 2s},
                    {.at = 200ms, .kind = step_kind::acquire, .span = 500ms}};
  const auto run = play(odd, schedule);
  return run.violated ? run.violated->invariant : "nothing";
}

TEST(Work, is_seen_to_be_wrong) {
  using fault = odd_work::fault;
  EXPECT_EQ(wrong_with(fault::none), "nothing");
  EXPECT_EQ(wrong_with(fault::answers_twice), "one answer");
  EXPECT_EQ(wrong_with(fault::answers_never), "answers on time");
  EXPECT_EQ(wrong_with(fault::ignores_its_deadline), "answers on time");
  EXPECT_EQ(wrong_with(fault::fails), "a promise");
  EXPECT_EQ(wrong_with(fault::never_settles), "recovery");
}

TEST(Work, has_calls_in_its_timeline_and_picture) {
  exploration_schedule schedule{.contenders = 1};
  schedule.steps = {{.at = 100ms, .kind = step_kind::write}, {.at = 200ms, .kind = step_kind::crash, .span = 100ms}};
  const auto run = play(counter_subject(), schedule);
  EXPECT_FALSE(run.violated);
  EXPECT_THAT(timeline(run), ::testing::HasSubstr("a  addition 0 begins"));
  EXPECT_THAT(timeline(run), ::testing::HasSubstr("a  addition 0: ok"));
  EXPECT_THAT(picture(run), ::testing::HasSubstr("<title>addition 0 begins</title>"));
}

TEST(WriteBook, compares_what_was_told_with_what_is_there) {
  write_book book;
  const auto applied = book.begin();
  const auto refused = book.begin();
  const auto unknown = book.begin();
  book.answered(applied, result<int>(1));
  book.answered(refused, result<int>(error(errc::timed_out, "test")));
  EXPECT_FALSE(book.wrong(applied, 1));
  EXPECT_TRUE(book.wrong(applied, 0));
  EXPECT_TRUE(book.wrong(applied, 2));
  EXPECT_FALSE(book.wrong(refused, 0));
  EXPECT_TRUE(book.wrong(refused, 1));
  EXPECT_FALSE(book.wrong(unknown, 0));
  EXPECT_FALSE(book.wrong(unknown, 1));
  EXPECT_TRUE(book.wrong(unknown, 2));
}

}  // namespace
}  // namespace zkr::testing
