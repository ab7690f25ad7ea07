#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <charconv>
#include <csignal>
#include <fstream>
#include <map>
#include <mutex>
#include <thread>

#include "client/lease/lease.hpp"
#include "sim/subjects/subjects.hpp"
#include "testing/exploration/network/lagging_crowd.hpp"
#include "testing/exploration/network/resumed_sessions.hpp"
#include "testing/exploration/schedule.hpp"

// Explores the recipes in simulation, seed after seed: scripts/simulate.
namespace zkr::testing {
namespace {

thread_local std::string playing;

/// A failed ZKRECIPES_EXPECT aborts: says which run to replay.
void name_the_run(int /*signal*/) {
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, playing.data(), playing.size());
}

using clock = std::chrono::steady_clock;

struct wishes {
  std::vector<std::string> recipes = {};  ///< Empty: all.
  std::uint64_t first = 1;
  std::uint64_t last = 2000;
  double minutes = 0;  ///< 0: up to `last`.
  std::optional<std::uint64_t> replay = std::nullopt;
  std::string svg = {};
  std::string transitions = {};
  schedule_limits limits = {};
  /// Each seed runs once on each of these. Without a value, the seed chooses the profile.
  std::vector<std::optional<server_compatibility>> profiles = {std::nullopt};
  std::string events = {};  ///< "all", "none" or one kind of rare event. If it is empty, the seed decides.
  unsigned threads = 2;
  std::size_t failures = 20;
};

/// A recipe whose name ends like this is explored with `schedule_limits::operated`.
constexpr std::string_view operated_suffix = "_operated";

std::vector<exploration_subject> known_subjects() {
  auto all = own_subjects();
  for (auto& one : grant_subjects()) {
    one.name += operated_suffix;
    all.push_back(std::move(one));
  }
  return all;
}

/// The seeds that the regression tests name are not among these.
constexpr bool has_rare_events(std::uint64_t seed) noexcept { return seed > 10'000 && seed % 7 == 0; }
/// Every recipe must survive the events of a real network.
constexpr bool has_real_network(std::uint64_t seed) noexcept { return seed > 10'000 && seed % 7 == 3; }
constexpr bool has_connection_faults(std::uint64_t seed) noexcept { return seed > 10'000 && seed % 7 == 5; }
constexpr bool has_resumed_sessions(std::uint64_t seed) noexcept { return seed > 10'000 && seed % 7 == 6; }
constexpr bool has_late_writes(std::uint64_t seed) noexcept { return seed > 10'000 && seed % 7 == 1; }
constexpr bool has_lagging_crowd(std::uint64_t seed) noexcept { return seed > 10'000 && seed % 7 == 4; }
constexpr bool has_long_timeout(std::uint64_t seed) noexcept { return seed > 10'000 && seed % 5 == 2; }

std::vector<step_kind> events_for(const exploration_subject& recipe, std::uint64_t seed, std::string_view wanted) {
  if (wanted == "all" || (wanted.empty() && has_rare_events(seed))) return recipe.rare_events;
  if (wanted.empty() && has_real_network(seed)) return {step_kind::load};
  if (wanted == "connecting" || (wanted.empty() && has_connection_faults(seed))) {
    return {step_kind::slow_handshakes, step_kind::dns_outage, step_kind::move_server};
  }
  if (wanted == "late" || (wanted.empty() && has_late_writes(seed)))
    return {step_kind::stall_follower, step_kind::hold_write};
  auto named = all_rare_events();
  std::erase_if(named, [wanted](step_kind one) { return to_string(one) != wanted; });
  return named;
}

exploration_schedule schedule_for(const exploration_subject& recipe, std::uint64_t seed, const wishes& what,
                                  std::optional<server_compatibility> profile) {
  auto limits = what.limits;
  limits.rare_events = events_for(recipe, seed, what.events);
  limits.compatibility = profile;
  limits.operated = recipe.name.ends_with(operated_suffix);
  const auto drawn = has_long_timeout(seed) ? draw_long_schedule(seed, limits) : draw_schedule(seed, limits);
  if (what.events == "crowd" || (what.events.empty() && has_lagging_crowd(seed)))
    return with_lagging_crowd(drawn, limits);
  // Resumed sessions would stretch a long timeout to minutes, but the referee's limit for `zkr break` is fixed.
  const bool resumes =
      has_resumed_sessions(seed) && !has_long_timeout(seed) && what.events.empty() && limits.servers != 1;
  return resumes ? with_resumed_sessions(drawn) : drawn;
}

std::string name_of_run(std::string_view recipe, std::uint64_t seed, std::optional<server_compatibility> profile) {
  return fmt::format("{} seed {}{}{}", recipe, seed, profile ? " on " : "", profile ? to_string(*profile) : "");
}

struct failure {
  std::string recipe;
  std::optional<server_compatibility> profile;
  std::uint64_t seed = 0;
  violation what;
};

/// Scatters numbers (the end of MurmurHash3).
std::uint64_t mixed(std::uint64_t number) noexcept {
  number = (number ^ (number >> 33U)) * 0xff51afd7ed558ccdU;
  number = (number ^ (number >> 33U)) * 0xc4ceb9fe1a85ec53U;
  return number ^ (number >> 33U);
}

struct totals {
  std::size_t passed = 0;
  std::vector<failure> failed = {};
  std::size_t events = 0;
  std::size_t grants = 0;
  std::size_t overlaps = 0;
  std::size_t together = 0;
  std::size_t breaks = 0;
  std::size_t exhausted = 0;
  std::size_t long_timeouts = 0;
  duration recovery{};
  std::array<std::size_t, step_kinds> done{};
  decltype(exploration_run::covered) covered = {};
  std::map<std::string, transition_set> transitions = {};  ///< By recipe.
  std::uint64_t histories = 0;  ///< Differs where one history does; in whatever order they were added.

  void add(const exploration_run& run, const std::string& recipe, std::optional<server_compatibility> profile) {
    if (run.violated) {
      failed.push_back({recipe, profile, run.schedule.world.seed, *run.violated});
    } else {
      ++passed;
    }
    events += run.events;
    grants += run.grants;
    overlaps += run.overlaps;
    together += run.together;
    breaks += run.breaks;
    exhausted += run.exhausted;
    if (run.schedule.session_timeout >= detail::lease::long_timeout) ++long_timeouts;
    recovery = std::max(recovery, run.recovery);
    for (std::size_t i = 0; i < step_kinds; ++i) done[i] += run.done[i];
    covered |= run.covered;
    // test/sim/coverage.md describes the runs without rare events.
    const auto& steps = run.schedule.steps;
    const bool eventful = std::any_of(steps.begin(), steps.end(), [](const step& one) { return is_rare(one.kind); });
    transitions[eventful ? recipe + "_with_events" : recipe].add(run.transitions);
    histories += mixed(digest(run) ^ mixed(run.schedule.world.seed));
  }
};

/// Threads that take seed after seed.
class expedition {
 public:
  expedition(const std::vector<exploration_subject>& recipes, const wishes& what)
      : recipes_(recipes), what_(what), next_(what.first) {
    if (what.minutes > 0)
      end_ = began_ + std::chrono::duration_cast<clock::duration>(std::chrono::duration<double>(what.minutes * 60));
  }

  totals run() {
    std::vector<std::jthread> threads;
    for (unsigned i = 1; i < what_.threads; ++i) threads.emplace_back([this] { work(); });
    work();  // In a process with a single thread, locks and reference counts are cheaper.
    threads.clear();
    if (isatty(STDERR_FILENO) != 0) fmt::print(stderr, "\r\033[K");
    return std::move(sum_);
  }
  [[nodiscard]] double elapsed() const { return std::chrono::duration<double>(clock::now() - began_).count(); }

 private:
  void work() {
    for (;;) {
      const auto seed = next_++;
      if (enough_ || (what_.minutes > 0 ? clock::now() >= end_ : seed > what_.last)) return;
      for (const auto& one : recipes_) {
        for (const auto profile : what_.profiles) {
          playing = name_of_run(one.name, seed, profile) + ": a check has failed\n";
          const auto run = play(one, schedule_for(one, seed, what_, profile));
          const std::scoped_lock lock(mutex_);
          sum_.add(run, one.name, profile);
          report();
          if (sum_.failed.size() >= what_.failures) enough_ = true;
          if (enough_) return;
        }
      }
    }
  }

  /// A line that is written over on a terminal; one every ten seconds elsewhere.
  void report() {
    const bool terminal = isatty(STDERR_FILENO) != 0;
    const auto now = clock::now();
    if (now < next_report_) return;
    next_report_ = now + (terminal ? std::chrono::milliseconds(200) : std::chrono::milliseconds(10'000));
    if (!terminal && now < began_ + std::chrono::seconds(5)) return;
    const auto count = sum_.passed + sum_.failed.size();
    fmt::print(stderr, "{}{} seeds, {:.0f} a second, {} grants, {} failed{}", terminal ? "\r\033[K" : "", count,
               static_cast<double>(count) / elapsed(), sum_.grants, sum_.failed.size(), terminal ? "" : "\n");
  }

  const std::vector<exploration_subject>& recipes_;
  const wishes& what_;
  const clock::time_point began_ = clock::now();
  clock::time_point end_{};
  clock::time_point next_report_ = began_;
  std::atomic<std::uint64_t> next_;
  std::atomic<bool> enough_ = false;  ///< Failures.
  std::mutex mutex_;
  totals sum_;
};

bool write_svg(const std::string& path, const exploration_run& run) {
  std::ofstream file(path);
  file << picture(run);
  file.close();
  if (file) return true;
  fmt::print(stderr, "simulate: cannot write {}\n", path);
  return false;
}

/// A line each: recipe, machine, from, event, outcome, to, how often.
bool write_transitions(const std::string& path, const totals& sum) {
  std::ofstream file(path);
  for (const auto& [recipe, taken] : sum.transitions) {
    for (const auto& [one, times] : taken.all()) {
      file << fmt::format("{}\t{}\t{}\t{}\t{}\t{}\t{}\n", recipe, one.machine, one.from, one.event, one.outcome, one.to,
                          times);
    }
  }
  file.close();
  if (file) return true;
  fmt::print(stderr, "simulate: cannot write {}\n", path);
  return false;
}

int replay(const std::vector<exploration_subject>& recipes, const wishes& what) {
  std::size_t failed = 0;
  for (const auto& one : recipes) {
    const auto run = play(one, schedule_for(one, *what.replay, what, what.profiles.front()));
    failed += run.violated ? 1 : 0;
    fmt::print("{}: {}", one.name, timeline(run));
    if (!what.svg.empty() && !write_svg(what.svg, run)) return 2;
  }
  fmt::print("{} seeds passed, {} failed\n", recipes.size() - failed, failed);
  return failed == 0 ? 0 : 1;
}

void explain(const exploration_subject& recipe, const failure& what, const wishes& asked) {
  const auto whole = schedule_for(recipe, what.seed, asked, what.profile);
  const auto least = shrink(recipe, whole, what.what.invariant);
  const auto run = play(recipe, least);
  fmt::print("\n{}, {} of {} steps are enough: {}\n", recipe.name, least.steps.size(), whole.steps.size(),
             timeline(run));
  if (!asked.svg.empty()) (void)write_svg(asked.svg, run);
}

int explore(const std::vector<exploration_subject>& recipes, const wishes& what) {
  expedition all(recipes, what);
  auto sum = all.run();
  const auto count = sum.passed + sum.failed.size();
  fmt::print(
      "{:.0f} seeds a second on {} threads; {} events a seed; {} grants; {} times two held outside of the "
      "assumptions, {} times readers held together; slowest recovery {:.2f} s\n",
      static_cast<double>(count) / all.elapsed(), what.threads, sum.events / std::max<std::size_t>(1, count),
      sum.grants, sum.overlaps, sum.together, std::chrono::duration<double>(sum.recovery).count());
  fmt::print("zkr break took {} locks away; {} acquisitions met an exhausted counter\n", sum.breaks, sum.exhausted);
  fmt::print("{} runs had a session timeout of {} s or more, and {} a shorter one\n", sum.long_timeouts,
             detail::lease::long_timeout / std::chrono::seconds(1), count - sum.long_timeouts);
  fmt::print("steps:");
  for (std::size_t i = 0; i < step_kinds; ++i) fmt::print(" {} {}", to_string(static_cast<step_kind>(i)), sum.done[i]);
  std::size_t transitions = 0;
  for (const auto& [recipe, taken] : sum.transitions) transitions += taken.all().size();
  fmt::print(
      "\n{} different (contender's state, session's state, step); {} different transitions of recipes' machines\n",
      sum.covered.count(), transitions);
  fmt::print("histories: {:016x}\n", sum.histories);
  if (!what.transitions.empty() && !write_transitions(what.transitions, sum)) return 2;

  std::sort(sum.failed.begin(), sum.failed.end(), [](const failure& a, const failure& b) { return a.seed < b.seed; });
  for (const auto& one : sum.failed) {
    fmt::print("{}: {}: {}\n", name_of_run(one.recipe, one.seed, one.profile), one.what.invariant, one.what.text);
  }
  if (!sum.failed.empty()) {
    const auto& first = sum.failed.front();
    const auto recipe =
        std::find_if(recipes.begin(), recipes.end(), [&](const auto& one) { return one.name == first.recipe; });
    explain(*recipe, first, what);
  }
  fmt::print("{} seeds passed, {} failed\n", sum.passed, sum.failed.size());
  return sum.failed.empty() && sum.passed > 0 ? 0 : 1;
}

/// "7" or "1-2000".
std::string read_seeds(const std::string& text, wishes& into) {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  const auto* const end = text.data() + text.size();
  auto read = std::from_chars(text.data(), end, first);
  last = first;
  if (read.ec == std::errc() && read.ptr != end && *read.ptr == '-') read = std::from_chars(read.ptr + 1, end, last);
  if (read.ec != std::errc() || read.ptr != end || first == 0 || last < first) {
    return "'" + text + "' is not a valid seed range; use a range such as 1-2000, or a single seed";
  }
  into.first = first;
  into.last = last;
  return {};
}

int run(int argc, char** argv) {
  const auto known = known_subjects();
  std::vector<std::string> names;
  for (const auto& one : known) names.push_back(one.name);

  wishes what;
  CLI::App app("Test the recipes in a simulation with random faults, checking all guarantees after every event.");
  app.name("simulate");
  std::string seeds;
  app.add_option("--recipe", what.recipes, "Test only this recipe; you can repeat this option (default: all)")
      ->check(CLI::IsMember(names));
  app.add_option("--seeds", seeds, "Range of seeds to run, as A-B (default: 1-2000)");
  app.add_option("--minutes", what.minutes, "Run for this many minutes, starting at the first seed of --seeds")
      ->check(CLI::Range(0.001, 100'000.0));
  app.add_option("--replay", what.replay, "Run this one seed and print every event");
  app.add_option("--svg", what.svg, "Write a timeline of the replayed seed, or of the first failure, to this file");
  app.add_option("--transitions", what.transitions,
                 "Write the state transitions that the recipes made, with their counts, to this file");
  app.add_option("--contenders", what.limits.contenders, "Number of contenders in every run (default: random)")
      ->check(CLI::Range(1, 26));
  app.add_option("--servers", what.limits.servers, "Number of servers in every run (default: random)")
      ->check(CLI::Range(1, 7));
  app.add_option("--steps", what.limits.most_steps, "Maximum number of steps in a run")->check(CLI::Range(1, 40));
  std::vector<std::string> profiles{"all"};
  for (const auto one : server_compatibilities) profiles.emplace_back(to_string(one));
  std::string profile;
  app.add_option("--compat", profile,
                 "Server profile in every run, or all to run each seed on every profile (default: chosen by the seed)")
      ->check(CLI::IsMember(profiles));
  std::vector<std::string> events{"all", "none", "connecting", "late", "crowd"};
  for (const auto one : all_rare_events()) events.emplace_back(to_string(one));
  app.add_option("--events", what.events,
                 "Rare events in every run: all that the recipe asks for, none, those that hinder connecting, those "
                 "that make writes late, a crowd on lagging followers, or this one kind (default: all, in the seeds "
                 "above 10000 that are multiples of 7, and those of the network in the seeds between them)")
      ->check(CLI::IsMember(events));
  app.add_option("--threads", what.threads, "Number of threads (default: 2)")->check(CLI::Range(1, 1024));
  app.add_option("--failures", what.failures, "Stop after this many failures (default: 20)")
      ->check(CLI::Range(1, 1'000'000));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& wrong) {
    if (wrong.get_exit_code() == 0) return app.exit(wrong);
    fmt::print(stderr, "simulate: {}\n", wrong.what());
    return 2;
  }
  what.profiles = {parse_server_compatibility(profile)};
  if (profile == "all") what.profiles.assign(server_compatibilities.begin(), server_compatibilities.end());
  if (what.replay && what.profiles.size() > 1) {
    fmt::print(stderr, "simulate: --replay requires a single profile, not --compat all\n");
    return 2;
  }
  if (!seeds.empty()) {
    if (const auto wrong = read_seeds(seeds, what); !wrong.empty()) {
      fmt::print(stderr, "simulate: --seeds: {}\n", wrong);
      return 2;
    }
  }
  std::vector<exploration_subject> recipes;
  for (const auto& one : known) {
    const bool wanted = std::find(what.recipes.begin(), what.recipes.end(), one.name) != what.recipes.end();
    if (what.recipes.empty() || wanted) recipes.push_back(one);
  }
  if (what.replay && !what.svg.empty() && recipes.size() > 1) {
    fmt::print(stderr, "simulate: --svg with --replay requires exactly one --recipe\n");
    return 2;
  }
  std::signal(SIGABRT, name_the_run);
  return what.replay ? replay(recipes, what) : explore(recipes, what);
}

}  // namespace
}  // namespace zkr::testing

int main(int argc, char** argv) { return zkr::testing::run(argc, argv); }
