// Five hosts with skewed clocks, late starts, runs by hand, crashes and outages, across changes of daylight saving time.
// ZKR_TEST_JOB_SEEDS: how many seeds. Each 18 cover every schedule in every zone, in spring and in autumn.

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <set>

#include "recipes/scheduled_job/debian_cron.hpp"
#include "recipes/scheduled_job/job_history.hpp"
#include "testing/exploration/random_source.hpp"
#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing::job_property {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

constexpr job_time simulation_epoch{1'700'000'000'000ms};
constexpr milliseconds largest_skew = 2min;

struct zone_case {
  const char* name;
  std::array<std::pair<unsigned, unsigned>, 2> changes;  ///< Month and day in 2024.
};
constexpr std::array<zone_case, 3> zones{{{"Europe/Berlin", {{{3, 31}, {10, 27}}}},
                                          {"America/New_York", {{{3, 10}, {11, 3}}}},
                                          {"Australia/Lord_Howe", {{{4, 7}, {10, 6}}}}}};

/// One seed. A host either keeps running and waits for firings, or is started by its cron.
class scenario {
 public:
  scenario(std::uint64_t seed, std::map<std::string, int>& seen)
      : random_(seed), world_({.seed = seed, .tick_time = 1h}), zero_(world_.now()), seen_(seen) {
    const auto& zone = zones.at(seed % 3);
    const auto kind = seed / 3 % 3;  // daily, on weekdays, monthly
    const auto [month, day] = zone.changes.at(seed / 9 % 2);
    const int hour = 1 + static_cast<int>(random_.below(2));
    const int minute = 15 * static_cast<int>(random_.below(4));
    const int day_of_month = static_cast<int>(day);
    const auto expression = std::to_string(minute) + " " + std::to_string(hour) + " " +
                            (kind == 2 ? std::to_string(day) : "*") + (kind == 1 ? " * mon-fri" : " * *");
    const auto reach = (kind == 2 ? 34 : 5) * 24h;
    begin_ = utc_time(2024, month, day) - reach;
    end_ = utc_time(2024, month, day) + reach;
    const auto matches = [=](const std::tm& t) {
      return t.tm_min == minute && t.tm_hour == hour && (kind != 1 || t.tm_wday % 6 != 0) &&
             (kind != 2 || t.tm_mday == day_of_month);
    };
    firings_ = debian_cron(zone.name, matches, false, begin_ - (kind == 2 ? 63 : 4) * 24h, end_ + 7 * 24h);
    options_ = {.path = "/job",
                .schedule = job_schedule::cron(expression, zone.name).value(),
                .missed = static_cast<missed_firings>(random_.below(3)),
                .start_within = 10min,
                .retry_delay = 5min};
    for (int i = 0; i < 5; ++i) {
      auto& one =
          hosts_.emplace_back(host{.process = world_.add_process(), .skew = below(2 * largest_skew) - largest_skew});
      one.stays = i < 2 && (kind != 2 || i == 0) && !random_.one_in(3);
      if (one.stays && random_.one_in(4)) one.skew += 365 * 24h;
    }
  }

  void play() {
    for (auto& one : hosts_) {
      if (one.stays) at(begin_ + below(48h), [this, &one] { start(one); });
    }
    for (const auto firing : firings_) {
      if (firing >= begin_ && firing < end_) plan_around(firing);
    }
    at(end_ + 6 * 24h, [this] { calm(); });
    while (!agenda_.empty() && !::testing::Test::HasFailure()) {
      const auto due = agenda_.begin()->first;
      if (world_.run_until([&] { return agenda_.begin()->first < due; }, std::max(due - now(), 0ms))) continue;
      agenda_.extract(agenda_.begin()).mapped()();
    }
    check();
  }

 private:
  struct host {
    simulation::process& process;
    milliseconds skew;
    bool stays = false;
    bool down = false;
    int life = 0;  ///< Increases when the process ends.
    std::optional<client> zk = {};
    job_run run = {};
  };

  [[nodiscard]] job_time now() const {
    return simulation_epoch + std::chrono::floor<milliseconds>(world_.now() - zero_);
  }
  milliseconds below(milliseconds end) { return std::chrono::floor<milliseconds>(random_.until(end)); }
  void at(job_time time, std::function<void()> what) { agenda_.emplace(time, std::move(what)); }

  void plan_around(job_time firing) {
    for (auto& one : hosts_) {
      const auto late = random_.one_in(4) ? below(14h) : below(10s);
      if (!one.stays) at(firing - one.skew + late, [this, &one] { start(one); });
    }
    if (random_.one_in(2)) at(firing + below(24h) - 12h, [this] { start(hosts_.back()); });  // by hand
    if (random_.one_in(4)) {
      auto& one = hosts_.at(random_.below(5));
      at(firing + below(10min) - 3min, [this, &one] { crash(one); });
    }
    if (random_.one_in(5)) {
      const auto from = firing + below(20min) - 10min;
      at(from, [this] { outages_++ == 0 ? world_.kill_server(0) : void(); });
      at(from + below(20min), [this] { --outages_ == 0 ? world_.start_server(0) : void(); });
      ++seen_["server outage"];
    }
    if (random_.one_in(8)) {
      for (auto& one : hosts_) at(firing - 1h, [this, &one] { crash(one, 26h); });
      ++seen_["outage of all hosts"];
    }
  }

  void start(host& one) {
    if (one.down || one.zk) return;
    if (one.life > 0) one.process.restart();
    one.zk = one.process.connect({.session_timeout = 8h}).value();
    ask(one);
  }

  void ask(host& one) {
    auto options = options_;
    options.clock = [this, &one] { return now() + one.skew; };
    if (!one.stays) options.max_clock_skew = std::nullopt;
    scheduled_job job(*one.zk, options);
    if (one.stays)
      return job.async_start_next([this, &one](result<job_run> got) { work(one, std::move(got).value()); });
    job.async_start_due([this, &one](result<std::optional<job_run>> got) {
      if (got.has_value() && *got) return work(one, **std::move(got));
      EXPECT_TRUE(got.has_value() || got.error().code() == errc::invalid_state) << got.error().message();
      later(one, 1s, [&one] { exit(one); });
    });
  }

  void work(host& one, job_run run) {
    for (const auto& other : hosts_) EXPECT_FALSE(other.run.held()) << "two runs overlap";
    EXPECT_FALSE(confirmed_.contains(run.scheduled())) << "a firing runs again after its success";
    EXPECT_GE(now(), run.scheduled() - largest_skew);
    EXPECT_GT(run.fencing_token(), std::exchange(last_token_, run.fencing_token()));
    one.run = std::move(run);
    if (!calm_ && random_.one_in(8)) later(one, below(5min), [this, &one] { crash(one); });
    later(one, below(10min), [this, &one] {
      const int status = !calm_ && random_.one_in(4) ? 1 : 0;
      if (status == 0) completed_.insert(one.run.fencing_token());
      one.run.async_finish(status, [this, &one, firing = one.run.scheduled()](const result<job_outcome>& got) {
        if (got.has_value() && *got == job_outcome::succeeded) confirmed_.insert(firing);
        later(one, 1s, [this, &one] { one.stays || calm_ ? ask(one) : exit(one); });
      });
    });
  }

  /// Like at(), but only if the host's process still exists.
  void later(host& one, milliseconds delay, const std::function<void()>& what) {
    at(now() + delay, [&one, what, life = one.life] { life == one.life ? what() : void(); });
  }

  static void exit(host& one) {
    one.process.crash();
    one.run = {};
    one.zk.reset();
    ++one.life;
  }

  void crash(host& one, milliseconds at_least = {}) {
    if (std::exchange(one.down, true)) return;
    if (one.zk) exit(one);
    at(now() + at_least + below(40h), [this, &one] {
      one.down = false;
      if (one.stays) start(one);
    });
  }

  /// The faults have ended, and one host runs whatever is still due.
  void calm() {
    calm_ = true;
    start(hosts_.back());
    at(now() + 20h, [] {});
  }

  void check() {
    const auto records = recipes::parse_job_history(world_.find("/job-runs").value().data).value().records;
    ASSERT_LT(records.size(), recipes::job_records_kept);
    const bool registered = records.back().outcome == job_outcome::registered;
    ASSERT_LT(records.back().started, end_);
    for (const auto& one : records) {
      EXPECT_TRUE(std::binary_search(firings_.begin(), firings_.end(), one.scheduled)) << "cron has no such firing";
      EXPECT_TRUE(one.outcome != job_outcome::succeeded || completed_.contains(one.fencing_token));
      ++seen_[std::string(to_string(one.outcome))];
    }
    for (const auto firing : firings_) {
      if (firing < records.back().scheduled + (registered ? 1ms : 0ms) || firing > end_ + 6 * 24h - 1h) continue;
      int succeeded = 0;
      int missed = 0;
      int attempts = 0;
      for (const auto& one : records) {
        succeeded += one.outcome == job_outcome::succeeded && one.scheduled == firing ? 1 : 0;
        missed += one.outcome == job_outcome::missed && one.first_missed <= firing && firing <= one.scheduled ? 1 : 0;
        attempts += recipes::is_unsuccessful_run(one) && one.scheduled == firing ? 1 : 0;
      }
      SCOPED_TRACE(options_.schedule.text() + " at " + recipes::job_time_text(firing));
      EXPECT_EQ(succeeded + missed, 1) << succeeded << " successes";
      EXPECT_TRUE(succeeded == 1 || !confirmed_.contains(firing));
      EXPECT_TRUE(missed == 0 || options_.missed != missed_firings::run_all || attempts == options_.max_attempts);
      ++seen_["firing"];
    }
  }

  random_source random_;
  simulation world_;
  const time_point zero_;
  std::map<std::string, int>& seen_;
  job_time begin_, end_;
  std::vector<job_time> firings_;
  scheduled_job_options options_;
  std::deque<host> hosts_;
  std::multimap<job_time, std::function<void()>> agenda_;
  std::set<std::int64_t> completed_;  // the fencing tokens of the runs whose work succeeded
  std::set<job_time> confirmed_;
  std::int64_t last_token_ = 0;
  int outages_ = 0;
  bool calm_ = false;
};

TEST(job_schedules, every_firing_has_one_successful_run_or_is_recorded_as_missed) {
  if (!job_schedule::cron("@daily", zones[0].name)) GTEST_SKIP() << "there are no time zones";
  const char* const wanted = std::getenv("ZKR_TEST_JOB_SEEDS");
  std::map<std::string, int> seen;
  for (std::uint64_t seed = 0; seed < (wanted != nullptr ? std::stoull(wanted) : 18) && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    scenario(seed, seen).play();
  }
  for (const char* what :
       {"firing", "succeeded", "failed", "interrupted", "missed", "server outage", "outage of all hosts"}) {
    EXPECT_GT(seen[what], 3) << what;
    std::cout << what << ": " << seen[what] << '\n';
  }
}

}  // namespace
}  // namespace zkr::testing::job_property
