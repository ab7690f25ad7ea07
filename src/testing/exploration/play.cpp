#include <algorithm>
#include <charconv>
#include <map>
#include <memory>
#include <utility>

#include "testing/exploration/contender.hpp"
#include "testing/exploration/operator.hpp"
#include "testing/exploration/stage.hpp"
#include "testing/exploration/work_player.hpp"

// These functions exist only in a program that is linked with LeakSanitizer.
// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming)
extern "C" [[gnu::weak]] void __lsan_disable();
extern "C" [[gnu::weak]] void __lsan_enable();
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming)

namespace zkr::testing {
namespace {

/// Keeps LeakSanitizer from reporting the memory of a run that kills a process. A killed process never completes its calls,
/// so their reference cycles are never broken. The operating system would free that memory, but the simulation cannot.
class leak_exemption {
 public:
  explicit leak_exemption(const exploration_schedule& schedule)
      : active_(&__lsan_disable != nullptr &&
                std::any_of(schedule.steps.begin(), schedule.steps.end(),
                            [](const step& one) { return one.kind == step_kind::crash; })) {
    if (active_) __lsan_disable();
  }
  leak_exemption(const leak_exemption&) = delete;
  leak_exemption& operator=(const leak_exemption&) = delete;
  ~leak_exemption() {
    if (active_) __lsan_enable();
  }

 private:
  const bool active_;
};

using kind = history_entry::kind;

class player final : public stage {
 public:
  player(const exploration_subject& recipe, const exploration_schedule& schedule, const exploration_bounds& bounds)
      : stage(recipe, schedule, bounds), recipe_(recipe), is_without_faults_(without_faults(schedule)) {}

  exploration_run play() {
    for (std::size_t i = 0; i < schedule_.contenders; ++i) add(i);
    here_[0]->client().async_create("/w", {}, {}, [](const result<created>&) {});
    start_observing();
    play_steps();
    if (!failed()) (void)until([this] { return operator_.is_done(); }, std::chrono::minutes(2));
    if (!failed() && !operator_.is_done()) judge_.broken("one answer", "zkr break never ended");
    if (!failed()) end_faults();
    if (!failed() && has_stalls_) everybody_rests();
    if (!failed()) everybody_acquires();
    if (!failed() && schedule_.world.first_sequence == 0) observers_agree();
    if (!failed() && schedule_.spectator) spectators_agree();
    if (!failed()) close_all();
    run_.breaks = operator_.successes();
    for (const auto* one : here_) run_.exhausted += one->exhausted();
    return finish_run();
  }

 private:
  std::unique_ptr<participant> enter(std::size_t number) override {
    auto one = std::make_unique<contender>(recipe_, schedule_, world_, record_, number);
    here_.resize(schedule_.contenders);
    here_[number] = one.get();
    return one;
  }

  bool act(const step& one, participant& who) override {
    auto& whom = static_cast<contender&>(who);
    switch (one.kind) {
      case step_kind::acquire: return whom.acquire(one.span, one.mode);
      case step_kind::withdraw: return whom.withdraw();
      case step_kind::release: return whom.release();
      case step_kind::write: return whom.write();
      case step_kind::rewrite: return whom.rewrite();
      case step_kind::cancel_watch: return whom.cancel_watch();
      default: return false;
    }
  }

  void gone(std::size_t number) override {
    auto& one = *here_[number];
    if (recipe_.closes_on_crash && one.now() == participant::state::dead) world_.expire_sessions(one.process());
  }

  bool wipe() override {
    judge_.wiped();
    return true;
  }

  /// Checks the invariants after every event.
  void look() override {
    ++run_.events;
    operator_.act(here_);
    std::size_t exclusive = 0;
    std::size_t shared = 0;
    const bool ended = std::exchange(expirations_, world_.expirations()) != expirations_;
    for (const auto& one : here_) {
      if (ended) one->look_for_session();
      if (one->look() && !one->has_excused_lease() && !judge_.aftermath().excuses(one->token()))
        ++(one->mode() == grant_mode::exclusive ? exclusive : shared);
      if (one->due() != no_deadline && world_.now() > one->due() + bounds_.answer) {
        judge_.broken("answers on time",
                      "an acquisition was still pending after it timed out, was cancelled or its client was closed");
      }
    }
    if (has_stalls_ && std::exchange(zxid_, world_.last_zxid()) != zxid_) look_for_znodes();
    if (shared > std::max<std::size_t>(shared_, 1)) ++run_.together;
    shared_ = shared;
    if (is_without_faults_ && recipe_.most_watchers > 0) look_for_herds();
    if (judge_.held_now(exclusive, shared)) {
      ++run_.overlaps;
      record_.note(kind::overlap, history_entry::nobody, static_cast<std::int64_t>(exclusive + shared));
    }
  }

  /// Checks that every holder's znode exists. A wrongly deleted znode rarely leads to two holders, because the holder's
  /// watch usually ends the grant before the next contender acquires. Counting the holders is therefore not enough.
  void look_for_znodes() {
    if (schedule_.where != regime::inside || !schedule_.breaks.empty() || judge_.aftermath().lost_up_to != 0) return;
    for (auto* const one : here_) {
      if (!one->look() || world_.find(one->znode()) || !world_.has_session(one->client().session().id)) continue;
      judge_.broken("holders keep their znodes", one->znode() + " was deleted while its grant was held");
    }
  }

  /// Checks that deleting a znode wakes only the contenders that are queued after it, and the recipe's observers.
  void look_for_herds() {
    for (const auto& prefix : recipe_.own_nodes) {
      const auto most = world_.most_watchers(prefix);
      if (most <= recipe_.most_watchers) continue;
      judge_.broken("no herd", std::to_string(most) + " clients watch the same znode");
    }
  }

  /// Whether the schedule has no fault, timeout or withdrawal. Only such a run is checked for the herd effect, because the
  /// watches that a contender leaves behind when it gives up would look like a herd.
  [[nodiscard]] static bool without_faults(const exploration_schedule& schedule) {
    return schedule.breaks.empty() && std::all_of(schedule.steps.begin(), schedule.steps.end(), [](const step& one) {
             const bool stays = one.kind == step_kind::acquire && one.span == duration::zero();
             return stays || one.kind == step_kind::release || one.kind == step_kind::write;
           });
  }

  void start_observing() {
    here_[0]->observe();
    if (schedule_.spectator) here_[0]->watch_writes();
  }

  void begin_again(std::size_t number) override {
    if (number == 0) start_observing();
    (void)here_[number]->acquire({}, mode_of(number));
  }

  /// Returns the mode for an acquisition that is not a step of the schedule. Every second contender is a reader.
  [[nodiscard]] static grant_mode mode_of(std::size_t number) {
    return number % 2 == 0 ? grant_mode::exclusive : grant_mode::shared;
  }

  /// Makes all contenders withdraw and release, and checks that no ephemeral znode remains. A create that a client has given
  /// up may still be applied. The client must then delete that znode even while idle, not only at its next write.
  void everybody_rests() {
    std::string stray;
    std::int64_t seen = -1;
    const auto is_clean = [&] {
      for (auto* const one : here_) {
        (void)one->withdraw();
        (void)one->release();
      }
      if (std::exchange(seen, world_.last_zxid()) != seen) stray = any_ephemeral_znode();
      return stray.empty();
    };
    if (!until(is_clean, recovery()) && !failed()) {
      judge_.broken("no strays", stray + " stays, although no contender holds or wants a grant");
    }
  }

  [[nodiscard]] std::string any_ephemeral_znode() const {
    for (const auto& prefix : recipe_.own_nodes) {
      for (const auto& path : world_.nodes(prefix)) {
        if (const auto found = world_.find(path); found && found->stat.ephemeral_owner != 0) return path;
      }
    }
    return {};
  }

  /// Checks that every contender acquires in turn. The last one keeps its grant.
  void everybody_acquires() {
    const auto calm = world_.now();
    std::vector<bool> had(here_.size(), false);
    std::size_t left = here_.size();
    std::vector<std::size_t> exhausted;
    for (const auto* one : here_) exhausted.push_back(one->exhausted());
    for (const auto& one : here_) (void)one->release();
    const auto on = [&] {
      for (std::size_t i = 0; i < here_.size(); ++i) {
        auto& one = *here_[i];
        const auto state = one.now();
        // If a sequence counter is exhausted, the correct result is a clear error.
        const bool rightly_failed = schedule_.world.first_sequence != 0 && one.exhausted() > exhausted[i];
        if ((state == contender::state::holding || rightly_failed) && !had[i]) {
          if (left == here_.size()) run_.recovery = world_.now() - calm;
          had[i] = true;
          --left;
        }
        if (state == contender::state::stale || (state == contender::state::holding && left > 0)) (void)one.release();
        if (!had[i] && one.now() == contender::state::idle) (void)one.acquire({}, mode_of(i));
      }
      return left == 0;
    };
    const auto limit = recovery();
    const bool first = until([&] { return on() || left < here_.size(); }, limit);
    if (!first && !failed()) no_recovery("no contender acquired the lock");
    if (failed() || left == 0) return;
    if (!until(on, limit) && !failed()) no_recovery("some contenders did not acquire the lock");
  }

  void observers_agree() {
    if (!recipe_.observe) return;
    std::int64_t token = 0;
    time_point since;
    const auto agree = [&] {
      for (const auto& one : here_) {
        if (one->now() == contender::state::holding && one->token() != token) {
          token = one->token();
          since = world_.now();
        }
        // A grant may still be lost soon after the faults have ended. Its lease starts at the session's last renewal, which
        // may have been before the acquisition. The contender then acquires again.
        if (one->now() == contender::state::stale && one->acquire({}, grant_mode::exclusive)) token = 0;
      }
      // Contender 0 observes the holder. Servers that have lost their data reject its client until the client gives up its
      // session. The time limit therefore runs only while that client is connected.
      if (here_[0]->session() != session_state::connected) since = world_.now();
      if (token != 0 && world_.now() > std::max(since, caught_up_) + bounds_.convergence) {
        judge_.broken("convergence", "an observer does not see the current holder");
      }
      return token != 0 && here_[0]->observed() == token;
    };
    if (!until(agree, recovery()) && !failed()) {
      no_recovery("no contender holds the lock");
    }
  }

  /// Checks that the subscriptions of contender::watch_writes() see all writes, now that writing has stopped.
  void spectators_agree() {
    const auto agree = [&] { return here_[0]->sees_writes(world_.nodes("/w/").size()); };
    if (!until(agree, recovery()) && !failed()) {
      judge_.broken("convergence", "a subscription did not see all writes");
    }
  }

  void close_all() {
    for (const auto& one : here_) {
      (void)one->release();
      (void)one->close();
    }
    clean_up(recipe_.own_nodes);
    if (!failed()) judge_.landed(landed(), recipe_.condition_repeats);
  }

  /// Returns the writes in the order in which the server applied them. Their paths are /w/TOKEN-TASK-NUMBER.
  [[nodiscard]] std::vector<referee::landed_write> landed() const {
    constexpr std::size_t stem = 3;
    constexpr std::size_t digits = 16;
    constexpr std::size_t task_digits = 8;
    std::map<std::string, referee::landed_write> in_order;
    for (const auto& path : world_.nodes("/w/")) {
      referee::landed_write one{};
      const auto* const task = path.data() + stem + digits + 1;
      (void)std::from_chars(path.data() + stem, path.data() + stem + digits, one.token, 16);
      (void)std::from_chars(task, task + task_digits, one.task, 16);
      in_order.emplace(path.substr(stem + digits + task_digits + 2), one);
    }
    std::vector<referee::landed_write> writes;
    writes.reserve(in_order.size());
    for (const auto& [number, one] : in_order) writes.push_back(one);
    return writes;
  }

  const exploration_subject& recipe_;
  const bool is_without_faults_;
  const bool has_stalls_ = follower_stalls::occur_in(schedule_);
  std::int64_t zxid_ = 0;        ///< The last zxid at the previous check.
  std::size_t expirations_ = 0;  ///< The number of session expiries at the previous check.
  std::size_t shared_ = 0;       ///< The number of shared grants held at the previous check.
  std::vector<contender*> here_;
  simulated_operator operator_{schedule_, world_, record_};
};

}  // namespace

exploration_run play(const exploration_subject& recipe, const exploration_schedule& schedule,
                     const exploration_bounds& bounds) {
  const leak_exemption killed_processes(schedule);
  if (recipe.work) return play_work(recipe, schedule, bounds);
  return player(recipe, schedule, bounds).play();
}

std::uint64_t digest(const exploration_run& of) noexcept {
  std::uint64_t sum = 14695981039346656037U;  // FNV-1a, over integers instead of bytes
  const auto add = [&](std::int64_t number) { sum = (sum ^ static_cast<std::uint64_t>(number)) * 1099511628211U; };
  for (const auto& one : of.history) {
    add(one.at.count());
    add(static_cast<std::int64_t>(one.what));
    add(static_cast<std::int64_t>(one.whom));
    add(one.number);
    add(one.value);
  }
  return sum;
}

}  // namespace zkr::testing
