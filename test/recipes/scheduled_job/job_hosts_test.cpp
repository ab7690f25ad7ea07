// Hosts that wait for a job's firings, while one clock is wrong or one host is broken.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <map>

#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing::job_hosts {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

struct messages final : observer {
  std::string text;
  void on_background_error(const error& problem) override { text += problem.detail() + '\n'; }
};

/// Each host runs the loop of an application.
class fleet {
 public:
  struct host {
    simulation::process& process;
    scheduled_job_options options;
    bool fails = false;
    bool renames = false;  ///< Its ID changes after each run, as HOST-PID does with a restart.
    client zk = {};
  };
  struct attempt {
    const host* by;
    job_time firing;
    job_time at;  ///< The true time.
  };

  /// Long sessions make hours cheap.
  explicit fleet(const simulation_options& options) : world(options), session_(20 * options.tick_time) {}

  host& add(scheduled_job_options options, bool fails = false, duration clock_ahead = {}) {
    auto& one = hosts_.emplace_back(host{world.add_process(), std::move(options), fails});
    world.step_clock(one.process, clock_ahead);
    one.zk = one.process.connect({.session_timeout = session_, .observer = said}).value();
    ask(one);
    return one;
  }

  /// Whether the firing has succeeded, at most `slack` before or after its instant.
  [[nodiscard]] bool was_on_time(job_time firing, duration slack) const {
    const auto found = succeeded.find(firing);
    return found != succeeded.end() && std::chrono::abs(found->second - firing) <= slack;
  }

  std::shared_ptr<messages> said = std::make_shared<messages>();
  std::vector<attempt> attempts;
  std::map<job_time, job_time> succeeded;  ///< The true time of each firing's success.
  simulation world;

 private:
  void ask(host& one) {
    scheduled_job(one.zk, one.options).async_start_next([this, &one](result<job_run> run) {
      if (!run) return;
      attempts.push_back({&one, run->scheduled(), world.wall_time()});
      EXPECT_FALSE(succeeded.contains(run->scheduled())) << "a firing runs again after its success";
      run->async_finish(one.fails ? 1 : 0, [this, &one, firing = run->scheduled()](const result<job_outcome>& stored) {
        if (stored.has_value() && *stored == job_outcome::succeeded) succeeded.emplace(firing, world.wall_time());
        if (one.renames) one.options.id += '+';
        ask(one);
      });
    });
  }

  const duration session_;
  std::deque<host> hosts_;
};

scheduled_job_options every(duration period) {
  return {.path = "/job", .schedule = job_schedule::every(period).value(), .start_within = 5s};
}

enum class culprit { host, server, next_leader };

void expect_one_wrong_clock_is_survived(culprit wrong, duration offset, bool from_start, time_limit skew) {
  constexpr auto period = 20min;
  fleet all({.servers = wrong == culprit::next_leader ? 3U : 1U, .tick_time = 20s});
  auto options = every(period);
  options.max_clock_skew = skew;
  auto& first = all.add(options).process;
  const auto step = [&](duration by) {
    if (wrong == culprit::host) return all.world.step_clock(first, by);
    all.world.step_server_clock(wrong == culprit::server ? 0 : 1, by);
  };
  all.add(options);
  if (!from_start) all.world.run_for(30min);
  step(offset);
  if (wrong == culprit::next_leader) all.world.kill_server(2);
  const auto began = all.world.wall_time();
  all.world.run_for(42min);
  ASSERT_EQ(all.world.leader(), wrong == culprit::next_leader ? 1U : 0U);

  const auto& text = all.said->text;
  EXPECT_THAT(text,
              ::testing::Not(HasSubstr(wrong == culprit::host ? "leader's clock is wrong" : "host's clock is wrong")));
  if (skew && !from_start && std::chrono::abs(offset) > *skew) {
    EXPECT_THAT(text, HasSubstr(wrong == culprit::host ? "host's clock is wrong" : "leader's clock is wrong"));
    for (auto firing = *options.schedule.next_after(began); firing < all.world.wall_time() - 1min; firing += period) {
      EXPECT_TRUE(all.was_on_time(firing, 1min));
    }
  }

  step(-offset);
  const auto corrected = all.world.wall_time();
  all.world.run_for(85min);
  for (auto firing = *options.schedule.next_after(corrected); firing < all.world.wall_time() - 1min; firing += period) {
    const bool has_run_early = all.succeeded.contains(firing) && all.succeeded.at(firing) < corrected;
    EXPECT_TRUE(has_run_early || all.was_on_time(firing, 1min));
  }
}

TEST(job_hosts, one_wrong_clock_repeats_no_firing_and_is_named) {
  for (const auto wrong : {culprit::host, culprit::server, culprit::next_leader}) {
    for (const duration offset : std::initializer_list<duration>{7min, -7min, 1h, -1h, 9000h, -9000h}) {
      for (const bool from_start : {false, true}) {
        for (const time_limit skew : {time_limit(5min), time_limit()}) {
          SCOPED_TRACE(::testing::Message()
                       << static_cast<int>(wrong) << " by " << offset / 1min << " min, from the start: " << from_start
                       << ", limit: " << skew.has_value());
          expect_one_wrong_clock_is_survived(wrong, offset, from_start, skew);
        }
      }
    }
  }
}

TEST(job_hosts, a_waiting_host_notices_that_its_clock_was_set) {
  for (const duration error : std::initializer_list<duration>{-2s, -80s, -3h, 80s, 3h}) {
    fleet all({});
    auto options = every(10min);
    options.max_clock_skew = std::nullopt;
    const auto firing = *options.schedule.next_after(all.world.wall_time());
    auto& one = all.add(options, false, error);
    all.world.run_for(firing - all.world.wall_time() - 100s);
    all.world.step_clock(one.process, -error);
    all.world.run_for(101s);
    EXPECT_TRUE(all.was_on_time(firing, 500ms)) << error / 1s;
  }
}

TEST(job_hosts, a_waiting_host_notices_that_a_restore_has_undone_a_firing) {
  fleet all({});
  const auto options = every(10min);
  const auto firing = *options.schedule.next_after(all.world.wall_time());
  all.add(options);
  all.world.run_for(firing - all.world.wall_time() - 10s);
  const auto backup = all.world.take_snapshot();
  all.world.run_for(20s);
  ASSERT_EQ(all.succeeded.erase(firing), 1U);
  all.world.restore_snapshot(backup);
  all.world.run_for(3min);
  EXPECT_TRUE(all.succeeded.contains(firing));
}

TEST(job_hosts, a_host_that_follows_its_own_clock_still_warns_of_a_large_difference) {
  for (const duration error : std::initializer_list<duration>{0s, 24h}) {
    fleet all({});
    auto options = every(10min);
    options.max_clock_skew = std::nullopt;
    all.add(options, false, error);
    all.world.run_for(5s);
    EXPECT_EQ(all.said->text.empty(), error == 0s);
  }
}

TEST(job_hosts, a_retry_does_not_wait_for_the_clock_that_dated_the_failure) {
  for (const bool of_server : {false, true}) {
    for (const duration error : std::initializer_list<duration>{20s, 4min, 9min, 3h}) {
      fleet all({});
      auto options = every(24h);
      options.start_within = 24h;
      options.max_clock_skew = of_server ? time_limit(10s) : std::nullopt;
      const auto ahead = std::min<duration>(error, 100min);  // The next firing is in 106 minutes.
      if (of_server) all.world.step_server_clock(0, ahead);
      auto& first = all.add(options, true, of_server ? duration() : ahead);
      ASSERT_TRUE(all.world.run_until([&] { return !all.attempts.empty(); }));
      all.world.run_for(1s);
      first.zk.close();
      if (of_server) all.world.step_server_clock(0, -ahead);
      all.add(options);
      all.world.run_for(options.retry_delay - 2s);
      EXPECT_TRUE(all.succeeded.empty() || ahead > 10min) << of_server << ' ' << error / 1s;
      all.world.run_for(5s);
      EXPECT_EQ(all.succeeded.size(), 1U) << of_server << ' ' << error / 1s;
    }
  }
}

TEST(job_hosts, one_broken_host_cannot_use_up_the_attempts) {
  std::uint64_t seed = 0;
  for (const std::string_view ids : {"empty", "own", "changing"}) {
    for (const duration delay : {0s, 10s}) {
      for (const int attempts : {2, 3, 0}) {
        SCOPED_TRACE(::testing::Message() << ids << " IDs, " << delay / 1s << " s, " << attempts << " attempts");
        fleet all({.seed = ++seed});
        auto options = every(1min);
        options.retry_delay = delay;
        options.max_attempts = attempts;
        const auto named = [&](const char* id) {
          options.id = ids == "empty" ? "" : id;
          return options;
        };
        // Its clock lets it win every race.
        auto& broken = all.add(named("broken"), true, 300ms);
        broken.renames = ids == "changing";
        all.add(named("b"));
        all.add(named("c"));
        all.world.run_for(3min);
        EXPECT_EQ(all.succeeded.size(), 3U);
        EXPECT_EQ(all.attempts.size(), 6U);
      }
    }
  }
}

TEST(job_hosts, a_firing_that_fails_everywhere_gets_all_its_attempts_and_ends) {
  for (const int hosts : {1, 2, 4}) {
    for (const auto period : {1s, 60s}) {
      fleet all({});
      auto options = every(period);
      options.retry_delay = period / 6;
      for (int i = 0; i < hosts; ++i) all.add(options, true);
      const auto firing = *options.schedule.next_after(all.world.wall_time() + 1s);
      all.world.run_for(firing + 2 * period - all.world.wall_time());
      std::vector<job_time> times;
      for (const auto& one : all.attempts) {
        if (one.firing == firing) times.push_back(one.at);
      }
      ASSERT_EQ(times.size(), 3U) << hosts << ' ' << period.count();
      for (const auto gap : {times[1] - times[0], times[2] - times[1]}) {
        EXPECT_GE(gap, options.retry_delay);
        EXPECT_LE(gap, options.retry_delay + 2200ms);
      }
    }
  }
}

}  // namespace
}  // namespace zkr::testing::job_hosts
