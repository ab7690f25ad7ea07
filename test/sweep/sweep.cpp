#include "sweep/sweep.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <random>

namespace zkr::sweep {
namespace {

/// The time after which nothing more happens without a new cause.
constexpr duration quiet = 200ms;

/// The first fault of a pair starts a recovery, and the second strikes one of the first requests of that recovery.
const std::vector<std::string> first_of_pair = {"lost-*", "late-*", "expiry-*"};
const std::vector<std::string> second_of_pair = {"lost-*",  "late-*",   "expiry-*", "kill-*",
                                                 "cancel*", "destroy*", "close"};
constexpr std::size_t requests_of_recovery = 5;
constexpr std::size_t sampled_pairs = 100;

constexpr std::array all_timings = {timing::before, timing::together, timing::during};

bool matches(const std::string& pattern, const std::string& text) {
  return fnmatch(pattern.c_str(), text.c_str(), 0) == 0;
}

bool matches_any(const std::vector<std::string>& patterns, const std::string& text) {
  return std::any_of(patterns.begin(), patterns.end(), [&](const std::string& one) { return matches(one, text); });
}

/// Plays one case, in the phases that README.md describes.
class player {
 public:
  player(const test_case& what, scene& world) : case_(what), row_(*what.of), world_(world) {}

  void prepare() {
    world_.victim();
    world_.who("b");
    if (row_.on.set_up) row_.on.set_up(world_);
    if (row_.call.prepare) row_.call.prepare(world_.victim());
    if (case_.rival->prepare) case_.rival->prepare(world_.who("b"));
  }

  /// Returns the number of the victim's requests.
  std::size_t call_with_fault() {
    if (case_.when == timing::before) {
      start_rival();
      world_.pass(scene::moment);
    }
    arm();
    if (case_.blows.size() > 1) world_.victim().wait.stop = world_.stop.get_token();  // The second fault may cancel.
    std::vector<errc> explained;
    for (const auto& [with, request] : case_.blows) {
      if (matches(with->may_fail, row_.call.name))
        explained.insert(explained.end(), with->errors.begin(), with->errors.end());
    }
    world_.victim().start(row_.call, explained);
    if (case_.when == timing::together) start_rival();

    const auto give_up = world_.sim.now() + scene::patience;
    // The last round of this loop covers the requests that follow the results, such as a cleanup.
    for (bool was_pending = true; was_pending;) {
      was_pending = !rival_started_ || first_pending() != nullptr;
      const bool is_due = world_.pass_until([this] { return fault_is_due(); }, quiet);
      const bool rival_is_new = !rival_started_;
      start_rival();
      if (is_due) {
        strike();
        was_pending = true;
      } else if (!rival_is_new) {
        unblock();
      }
      if (const auto* stuck = first_pending(); stuck != nullptr && world_.sim.now() > give_up) {
        world_.fail(check::completion, "the call of " + stuck->name + " does not complete");
      }
    }
    // A recovery may need too few requests for the second fault.
    if (!case_.blows.empty() && struck == 0 && !case_.blows.front().with->may_miss)
      world_.fail(check::completion, "the request was never sent");
    const auto sent = world_.requests();
    world_.stop_counting();
    return sent;
  }

  void come_to_rest() {
    const auto unmet = [this]() -> std::string {
      for (const auto& one : world_.parties()) {
        if (const auto* what = one.unmet()) return *what + " (" + one.name + ")";
      }
      return {};
    };
    if (world_.pass_until([&] { return unmet().empty(); }, scene::patience)) return;
    world_.fail(check::recovery, "waited in vain until " + unmet());
    throw scene::ended{};
  }

  /// The victim keeps its client and its recipe objects, so that a state in which they are stuck shows.
  void repeat() {
    auto& victim = world_.victim();
    for (auto* one : {&victim, &world_.who("b")}) {
      one->forget_call();
      one->let_go();
    }
    repeating = true;
    victim.wait = {};
    if (!victim.is_alive() || victim.client.session().state == session_state::closed) victim.connect();
    world_.pass(quiet);
    victim.index = 2;
    victim.run(row_.call);
    come_to_rest();
    repeating = false;
  }

  /// All sessions stay open, so that an ephemeral znode that its client has forgotten shows.
  void look_for_leftovers() {
    for (auto& one : world_.parties()) one.forget_all();
    if (row_.on.wind_up) row_.on.wind_up(world_);
    for (auto& one : world_.parties()) one.forget_all();
    for (const auto give_up = world_.sim.now() + scene::patience;;) {
      world_.pass(quiet);
      const auto all = world_.sim.nodes();
      const auto left = std::find_if(all.begin(), all.end(), [this](const auto& path) { return !may_remain(path); });
      if (left == all.end()) return;
      if (world_.sim.now() > give_up) return world_.fail(check::leftover, *left + " is left behind");
    }
  }

  bool repeating = false;
  std::size_t struck = 0;  ///< The number of faults that have struck.

 private:
  void start_rival() {
    if (!std::exchange(rival_started_, true)) {
      world_.who("b").start(*case_.rival,
                            case_.blows.empty() ? std::vector<errc>() : case_.blows.front().with->rival_errors);
    }
  }

  /// Starts to count requests towards the next fault.
  void arm() {
    world_.count_requests();
    if (case_.blows.empty()) return;
    const auto& [with, request] = case_.blows[struck];
    if (with->arm) with->arm(world_, request - 1);
  }

  bool fault_is_due() { return struck < case_.blows.size() && world_.requests() >= case_.blows[struck].request; }

  /// It returns when the victim has reconnected, or when the next fault is due.
  void strike() {
    const auto& with = *case_.blows[struck++].with;
    world_.note("fault", with.name);
    if (with.strike) with.strike(world_);
    if (struck < case_.blows.size()) arm();
    world_.pass_until([this] { return fault_is_due(); }, scene::moment);
    auto& victim = world_.victim();
    world_.require(check::recovery, "a reconnects", [&] {
      const auto state = victim.client.session().state;
      return fault_is_due() || !victim.is_alive() || state == session_state::connected ||
             state == session_state::closed;
    });
  }

  party* first_pending() {
    for (auto* one : {&world_.victim(), &world_.who("b")}) {
      if (one->is_pending()) return one;
    }
    return nullptr;
  }

  /// If the remaining calls wait for a release, the parties that are not calling release what they have.
  void unblock() {
    const auto is_busy = [](const party& one) { return one.is_pending() && !one.waits(); };
    if (first_pending() == nullptr || is_busy(world_.victim()) || is_busy(world_.who("b"))) return;
    for (auto& one : world_.parties()) {
      if (one.is_alive() && !one.is_pending()) one.let_go();
    }
  }

  [[nodiscard]] bool may_remain(const std::string& path) const {
    if (path == "/" || path.starts_with("/zookeeper")) return true;
    if (const auto owner = world_.sim.find(path)->stat.ephemeral_owner; owner != 0) {
      // After a lost reply, only its marker keeps a change notification from being published twice.
      const auto session = world_.victim().client.session();
      return path.starts_with("/changes-receipts/") && owner == session.id && session.connection > 1;
    }
    return std::any_of(row_.on.remains.begin(), row_.on.remains.end(), [&](const std::string& pattern) {
      return matches(pattern, path) || pattern.starts_with(path + "/");
    });
  }

  const test_case& case_;
  const row& row_;
  scene& world_;
  bool rival_started_ = false;
};

std::vector<std::pair<const fault*, const fault*>> pairs_of_faults() {
  std::vector<std::pair<const fault*, const fault*>> all;
  for (const auto& first : all_faults()) {
    for (const auto& second : all_faults()) {
      if (matches_any(first_of_pair, first.name) && matches_any(second_of_pair, second.name))
        all.emplace_back(&first, &second);
    }
  }
  return all;
}

}  // namespace

std::string test_case::name() const {
  constexpr std::array timings = {"before", "together", "during"};
  auto column = blows.empty() ? fmt::format("none-{}", servers) : blows.front().with->name;
  auto request = std::to_string(blows.empty() ? 0 : blows.front().request);
  if (blows.size() > 1) {
    column += "+" + blows.back().with->name;
    request += "+" + std::to_string(blows.back().request);
  }
  return fmt::format("{},{},{},{},{},{}", of->call.name, rival->name, timings.at(static_cast<std::size_t>(when)),
                     column, request, seed);
}

case_result play(const test_case& what, std::string* events) {
  scene world({.seed = what.seed, .servers = what.servers}, events);
  player game(what, world);
  std::size_t requests = 0;
  try {
    game.prepare();
    requests = game.call_with_fault();
    game.come_to_rest();
    game.repeat();
    game.look_for_leftovers();
  } catch (const scene::ended&) {
    if (game.repeating && world.failed->what != check::guarantee) world.failed->what = check::repetition;
  }
  return {world.failed, requests, game.struck};
}

void sweep_row(const row& of, std::uint64_t seed, const std::string& pattern, const reporter& report) {
  for (const auto& rival : of.rivals) {
    for (const auto when : all_timings) {
      std::map<std::size_t, std::size_t> requests;  // by the number of servers
      for (const auto& column : all_faults()) {
        if (!matches_any(column.rows, of.call.name)) continue;
        test_case one{&of, &rival, when, seed, column.servers};
        if (!requests.contains(one.servers)) {
          const auto plain = play(one);
          requests[one.servers] = plain.requests;
          if (matches(pattern, one.name())) report(one, plain);
        }
        for (std::size_t request = 1; request <= requests[one.servers]; ++request) {
          one.blows = {{&column, request}};
          if (matches(pattern, one.name())) report(one, play(one));
        }
      }
    }
  }
}

void sweep_pairs(const row& of, std::uint64_t seed, const std::string& pattern, const reporter& report) {
  const bool is_sample = pattern.find('+') == std::string::npos;
  const auto pairs = pairs_of_faults();
  const auto combinations = of.rivals.size() * all_timings.size() * pairs.size();
  std::mt19937_64 random(seed);
  for (const auto& rival : of.rivals) {
    for (const auto when : all_timings) {
      std::map<std::size_t, std::size_t> requests;  // by the number of servers
      for (const auto& [first, second] : pairs) {
        if (is_sample && random() % combinations >= sampled_pairs) continue;
        test_case one{&of, &rival, when, seed, std::max(first->servers, second->servers)};
        if (!requests.contains(one.servers)) requests[one.servers] = play(one).requests;
        const auto moments = requests[one.servers] * requests_of_recovery;
        const auto drawn = random();
        for (std::size_t at = 0; at < moments; ++at) {
          if (is_sample && at != drawn % moments) continue;
          one.blows = {{first, 1 + at / requests_of_recovery}, {second, 1 + at % requests_of_recovery}};
          if (matches(pattern, one.name())) report(one, play(one));
        }
      }
    }
  }
}

}  // namespace zkr::sweep
