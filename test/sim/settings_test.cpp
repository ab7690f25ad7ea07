#include <fmt/format.h>
#include <gmock/gmock.h>

#include <cmath>
#include <cstdlib>
#include <map>

#include "sim/subjects/subjects.hpp"
#include "testing/exploration/random_source.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/testing/exploration.hpp"

// Draws the settings of servers, clients and recipes from a seed. ZKR_TEST_SETTING_SEEDS is the number of seeds.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

/// Every order of magnitude is equally likely.
duration between(random_source& random, duration least, duration most) {
  const double ratio = static_cast<double>(most.count()) / static_cast<double>(least.count());
  return std::chrono::ceil<milliseconds>(least * std::pow(ratio, static_cast<double>(random.below(1001)) / 1000));
}

duration any_duration(random_source& random) {
  if (random.one_in(10)) return random.one_in(2) ? duration(random.below(2)) : duration::max();
  return between(random, 1ms, 240h);
}

template <typename... Durations>
void draw_some(random_source& random, Durations&... options) {
  ((random.one_in(3) ? void(options = any_duration(random)) : void()), ...);
}

struct settings {
  simulation_options world;
  client_options client{.hosts = "simulated"};
  duration timeout{};  ///< As negotiated.

  explicit settings(std::uint64_t seed) {
    random_source random(seed);
    world.seed = seed;
    world.observers = random.one_in(3) ? 1 + random.below(2) : 0;
    world.servers = world.observers + (random.one_in(8) ? 1 : 3);
    const auto tick = world.tick_time = between(random, 20ms, 10s);
    world.sync_limit = 2 + random.below(9);
    world.most_latency = random.one_in(2) ? duration(1ms) : between(random, 1ms, std::min<duration>(200ms, tick / 8));
    world.least_latency = world.most_latency / 2;
    auto least = random.one_in(2) ? 2 * tick : between(random, tick / 8, 8 * tick);
    const bool wants_fast_failover = seed % 5 == 0;  // it lowers the minimum, and requests no more
    if (wants_fast_failover) least = between(random, tick / 8, tick);
    auto most = random.one_in(2) ? 20 * tick : between(random, least, 200 * tick);
    if (random.one_in(4)) client.tick_time = tick;
    // The guarantee assumes this of servers with a long tick that do not tell it.
    if (tick > 2s && !client.tick_time && (least >= 4s || !wants_fast_failover)) least = std::max(least, 2 * tick);
    most = std::max(most, least);
    world.min_session_timeout = least;
    world.max_session_timeout = most;
    client.session_timeout = wants_fast_failover ? least : between(random, tick / 8, 60 * tick);
    timeout = std::clamp(client.session_timeout, least, most);
    if (random.one_in(4)) client.lease_margin = random.until(client.session_timeout);
    if (random.one_in(4)) client.warn_before = random.until(timeout);
    if (random.one_in(2))
      draw_some(random, client.operation_timeout, client.handshake_timeout, client.loss_timeout, client.close_timeout,
                client.warn_before, client.close_on_crash_delay);
  }

  /// A write through a follower takes six messages.
  [[nodiscard]] duration write_time() const { return 6 * world.most_latency; }
  /// How much of a lease is left when its renewal begins.
  [[nodiscard]] duration slack() const {
    const bool renews_often = client.tick_time && *client.tick_time <= timeout / 4;
    return timeout - timeout / (renews_often ? 4 : 2) - timeout / 32 -
           std::max(timeout / 10, client.lease_margin.value_or(0s)) - 40ms;
  }
  /// Whether the network is fast enough for the timeouts.
  [[nodiscard]] bool allows_progress() const {
    const auto shortest =
        std::min({client.operation_timeout,
                  client.handshake_timeout.value_or(std::max<duration>(200ms, client.session_timeout / 3)),
                  client.loss_timeout.value_or(1h)});
    return timeout >= 25 * write_time() && (slack() <= 0s || slack() >= 8 * write_time()) &&
           shortest >= 4 * write_time();
  }
  [[nodiscard]] bool has_two_ticks() const { return world.servers == 1 || timeout >= 2 * world.tick_time; }

  [[nodiscard]] std::string text() const {
    const auto ms = [](std::optional<duration> span) { return span ? std::to_string(*span / 1ms) : "-"; };
    return fmt::format(
        "seed {}: servers {}, observers {}, syncLimit {}; in ms: tick {}, limits {} to {}, timeout {} (requested {}), "
        "latency {}, tick_time {}, margin {}, warn {}, operation {}, handshake {}, loss {}, close "
        "{}",
        world.seed, world.servers, world.observers, world.sync_limit, ms(world.tick_time),
        ms(world.min_session_timeout), ms(world.max_session_timeout), ms(timeout), ms(client.session_timeout),
        ms(world.most_latency), ms(client.tick_time), ms(client.lease_margin), ms(client.warn_before),
        ms(client.operation_timeout), ms(client.handshake_timeout), ms(client.loss_timeout), ms(client.close_timeout));
  }
};

std::uint64_t seed_count() {
  const char* const text = std::getenv("ZKR_TEST_SETTING_SEEDS");
  return text == nullptr ? 600 : std::stoull(text);
}

/// A process that asks one kind of recipe for a grant, with drawn options.
class applicant {
 public:
  applicant(simulation& world, client_options options, std::string id)
      : process_(world.add_process()), id_(std::move(id)) {
    options.observer = errors_;
    auto connected = process_.connect(std::move(options));
    connected ? void(client_ = *std::move(connected)) : errors_->note(connected.error());
  }

  void apply(std::uint64_t seed) {
    if (!refusal().empty()) return;
    random_source random(~seed);
    const auto keep = [this](auto got) {
      if (!got) return errors_->note(got.error());
      grant_ = std::make_shared<std::decay_t<decltype(*got)>>(*std::move(got));
    };
    switch (random.below(6)) {
      case 0: return mutex_subject().acquire(client_, id_, keep, {});
      case 1: {
        leader_election_options options{.path = "/e", .id = id_};
        draw_some(random, options.stop_grace, options.failback_after, options.handoff_grace);
        return leader_election(client_, options).async_campaign(keep);
      }
      case 2: {
        claim_election_options options{.path = "/e", .id = id_};
        draw_some(random, options.stop_grace);
        return claim_election(client_, options).async_campaign(keep);
      }
      case 3: {
        scheduled_job_options options{.path = "/j", .schedule = job_schedule::every(1min).value(), .id = id_};
        draw_some(random, options.start_within, options.retry_delay, options.run_limit, options.max_clock_skew);
        time_limit_ = options.run_limit.value_or(time_limit_);
        return scheduled_job(client_, options).async_start_next(keep);
      }
      case 4: {
        work_queue_options options{.path = "/q"};
        draw_some(random, options.retry_delay, options.max_retry_delay, options.task_time_limit);
        time_limit_ = options.task_time_limit.value_or(time_limit_);
        auto& queue = queue_.emplace(client_, options);
        if (id_ == "first") queue.async_put("task", {}, {.timeout = 1h});
        return queue.async_take(keep);
      }
      default: {
        partition_group_options options{.path = "/g", .id = id_, .initial_count = 1};
        draw_some(random, options.drain_timeout, options.crash_grace, options.id_wait);
        partition_handlers handlers;
        handlers.on_assigned = [keep](partition one) { keep(result<partition>(std::move(one))); };
        return group_.emplace(client_, options).async_join(std::move(handlers), [this](const result<void>& joined) {
          if (!joined) errors_->note(joined.error());
        });
      }
    }
  }

  [[nodiscard]] simulation::process& process() const { return process_; }
  [[nodiscard]] bool was_granted() const { return grant_ != nullptr; }
  [[nodiscard]] bool holds() const { return grant_ && grant_->held(); }
  [[nodiscard]] const std::string& refusal() const { return errors_->first; }
  /// An option may end the grant after this time.
  [[nodiscard]] duration time_limit() const { return time_limit_; }

 private:
  /// A member of a partition group has no call that could return a late error.
  struct error_log final : observer {
    void note(const error& why) { on_log(log_level::error, why.message()); }
    void on_log(log_level level, std::string_view line) override {
      if (level == log_level::error && first.empty()) first = line;
    }
    std::string first;
  };

  simulation::process& process_;
  const std::string id_;
  const std::shared_ptr<error_log> errors_ = std::make_shared<error_log>();
  client client_;
  std::optional<work_queue> queue_;
  std::optional<partition_group> group_;
  std::shared_ptr<grant> grant_;
  duration time_limit_ = duration::max();
};

/// Returns the kind of outcome.
std::string play_healthy_then_cut_off(const settings& drawn) {
  simulation world(drawn.world);
  world.run_for(3s + 20 * drawn.write_time());  // the servers elect their leader
  applicant first(world, drawn.client, "first");
  applicant second(world, {.session_timeout = 1h, .tick_time = drawn.world.tick_time}, "second");
  first.apply(drawn.world.seed);
  const auto patience = drawn.allows_progress() ? 2min + 20 * drawn.timeout : 20 * drawn.timeout;
  const bool answered = world.run_until([&] { return first.was_granted() || !first.refusal().empty(); }, patience);
  if (!first.was_granted()) {
    if (!drawn.allows_progress() || first.time_limit() < drawn.timeout) return "too slow";
    EXPECT_TRUE(answered);
    const auto names = [&](const char* word) { return first.refusal().find(word) != std::string::npos; };
    EXPECT_THAT(first.refusal(),
                ::testing::ContainsRegex("tickTime|_(timeout|margin|delay|grace|limit|skew|after|within|wait)"));
    EXPECT_FALSE(names("tickTime") && drawn.has_two_ticks()) << first.refusal();
    EXPECT_FALSE(names("lease_margin") && drawn.slack() > 0s) << first.refusal();
    return names("tickTime") ? "tick refused" : "option refused";
  }
  second.apply(drawn.world.seed);
  const auto overlap = [&] { return first.holds() && second.holds(); };
  random_source random(drawn.world.seed);
  EXPECT_FALSE(world.run_until(overlap, 3 * drawn.timeout + random.until(2 * drawn.world.tick_time)))
      << "without a fault";
  if (drawn.allows_progress() && first.time_limit() > patience + 30 * drawn.timeout) {
    EXPECT_TRUE(first.holds());
  }
  if (const auto server = first.process().server(); server && drawn.world.servers > 1 && random.one_in(2)) {
    for (std::size_t other = 0; other < drawn.world.servers; ++other) first.process().refuse(other, other != *server);
    world.isolate_server(*server);
  } else {
    first.process().cut();
  }
  EXPECT_FALSE(world.run_until(overlap, 2 * drawn.timeout));
  return "granted";
}

TEST(drawn_settings, a_healthy_holder_keeps_its_grant_alone_or_a_setting_is_refused_by_name) {
  std::map<std::string, std::uint64_t> outcomes;
  for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
    const settings drawn(seed);
    SCOPED_TRACE(drawn.text());
    ++outcomes[play_healthy_then_cut_off(drawn)];
  }
  for (const auto& [name, count] : outcomes) fmt::print("{}: {}\n", name, count);
  EXPECT_GT(outcomes["granted"], seed_count() / 3);
  EXPECT_GT(outcomes["tick refused"], seed_count() / 100);
}

TEST(tick_check, refuses_contenders_while_they_wait) {
  for (const auto& recipe : grant_subjects()) {
    simulation world({.servers = 3, .tick_time = 2s, .min_session_timeout = 500ms});
    world.run_for(3s);
    const auto holder = world.add_process().connect({}).value();
    const auto standby = world.add_process().connect({.session_timeout = 3s}).value();
    const auto held = std::make_shared<std::vector<result<grant>>>();
    const auto refused = std::make_shared<int>(0);
    for (int i = 0; i < 5; ++i)
      recipe.acquire(holder, "holder", [held](auto got) { held->push_back(std::move(got)); }, {});
    world.run_for(1s);
    for (const int round : {1, 2}) {
      recipe.acquire(standby, "standby",
                     [refused](auto got) { *refused += !got && got.error().code() == errc::invalid_argument ? 1 : 0; },
                     {});
      EXPECT_TRUE(world.run_until([&] { return *refused == round; }, round == 1 ? 20s : 1s)) << recipe.name;
    }
    held->clear();
  }
}

TEST(tick_check, refuses_an_idle_worker) {
  simulation world({.servers = 3, .tick_time = 2s, .min_session_timeout = 500ms});
  world.run_for(3s);
  auto code = errc::ok;
  const auto zk = world.add_process().connect({.session_timeout = 3s}).value();
  work_queue(zk, {.path = "/q"}).async_take([&](const auto& got) { code = got.error().code(); });
  world.run_for(20s);
  EXPECT_EQ(code, errc::invalid_argument);
}

TEST(tick_check, does_not_delay_a_session_of_four_seconds) {
  simulation world({.servers = 3, .tick_time = 2s, .min_session_timeout = 500ms, .max_session_timeout = 120s});
  world.run_for(3s);
  bool is_held = false;
  const auto zk = world.add_process().connect({.session_timeout = 4s}).value();
  mutex(zk, {.path = "/m"}).async_acquire([&](const auto& got) { is_held = got.has_value(); });
  EXPECT_TRUE(world.run_until([&] { return is_held; }, 200ms));
}

/// The first lease of an idle client rests on an old request.
TEST(drawn_settings, a_healthy_holder_is_not_at_risk_however_long_its_client_was_idle) {
  for (const bool has_mutex : {false, true}) {
    for (const time_limit& warning : {time_limit(), time_limit(12s)}) {
      for (duration idle = 0s; idle < 90s; idle += 740ms) {
        simulation world({.tick_time = 2s});
        auto zk = world.add_process().connect({.warn_before = warning}).value();
        std::optional<mutex> lock;
        if (has_mutex) lock.emplace(zk, mutex_options{.path = "/m"});
        world.run_for(idle);
        if (!has_mutex) lock.emplace(zk, mutex_options{.path = "/m"});
        std::shared_ptr<grant> held;
        lock->async_acquire(
            [&](auto got) { held = std::make_shared<std::decay_t<decltype(*got)>>(std::move(got).value()); });
        ASSERT_TRUE(world.run_until([&] { return held != nullptr; }, has_mutex ? 100ms : 10200ms));
        EXPECT_FALSE(world.run_until([risk = held->at_risk()] { return risk.stop_requested(); }, 40s))
            << "idle for " << idle / 1ms << " ms, mutex " << has_mutex << ", warning " << warning.has_value();
      }
    }
  }
}

/// The usual random faults, stretched to the drawn timeout. The limits for progress assume the usual settings.
TEST(drawn_settings, locks_and_elections_are_safe_under_faults) {
  const auto recipes = grant_subjects();
  std::uint64_t grants = 0;
  for (std::uint64_t seed = 1; seed <= seed_count(); ++seed) {
    settings drawn(seed);
    drawn.client.hosts = "simulated";
    drawn.client.session_timeout = drawn.timeout;  // the exploration requests this one
    if (!drawn.client.validate() || !drawn.allows_progress() || drawn.slack() <= 0s) continue;
    auto schedule = draw_schedule(2 * seed + 1, {.servers = drawn.world.servers});  // odd seeds respect the assumptions
    const double stretch = 1.0 * drawn.timeout / schedule.session_timeout;
    for (auto& one : schedule.steps) {
      for (auto* span : {&one.at, &one.span}) *span = std::chrono::duration_cast<duration>(*span * stretch);
    }
    schedule.world = drawn.world;
    schedule.clients = drawn.client;
    schedule.session_timeout = drawn.timeout;
    const auto run = play(recipes[seed % recipes.size()], schedule);
    grants += run.grants;
    if (!run.violated) continue;
    EXPECT_THAT(run.violated->invariant, ::testing::AnyOf("recovery", "convergence", "nothing is left"))
        << drawn.text() << ": " << run.violated->text;
  }
  EXPECT_GT(grants, seed_count());
}

}  // namespace
}  // namespace zkr::testing
