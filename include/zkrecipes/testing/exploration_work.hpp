#pragma once

/// @file
/// Workloads for randomized fault tests of recipes that hand out no grants. This header is for advanced use.

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// One participant's client in a workload. It is valid until the client is closed or its process is killed.
struct work_place {
  std::size_t number = 0;  ///< The participant's number, starting at 0.
  operations client = {};  ///< The participant's client.
  /// Records the start of a call, whose name `what` must be a string literal. Call the returned function with the
  /// call's result code.
  std::function<std::function<void(errc)>(std::string_view what)> begins = {};
  /// Returns the time since which the process has been running, or zkr::no_deadline while it is paused.
  std::function<time_point()> awake_since = {};

  /// Records the start of a call, and returns a handler that passes the result on to `then`. The exploration checks
  /// that the handler is called exactly once and in time.
  template <typename T, typename Then>
  [[nodiscard]] handler<T> call(std::string_view what, Then then) const {
    return [answered = begins(what), then = std::move(then)](result<T> got) mutable {
      answered(got.has_value() ? errc::ok : got.error().code());
      then(std::move(got));
    };
  }
};

/// The workload for one run of a recipe that hands out no grants. It makes the participants' calls and checks their
/// results, while the exploration controls faults, crashes and time.
class exploration_work {
 public:
  exploration_work() = default;
  exploration_work(const exploration_work&) = delete;
  exploration_work& operator=(const exploration_work&) = delete;
  virtual ~exploration_work() = default;

  /// Called when a participant starts, or gets a new client. Handlers from its previous client may still run.
  virtual void join(const work_place& at) = 0;
  /// Called when a participant's client is closed or its process is killed.
  virtual void left(std::size_t /*who*/) {}
  /// Tells a participant to act. The kind of the step is `acquire`, `release` or `write`, and the participant's calls
  /// must use `wait`.
  ///
  /// @return False if the participant did nothing, for example because it is busy.
  virtual bool act(std::size_t who, const step& what, const call_options& wait) = 0;
  /// Called after every event, to check invariants.
  virtual void look() {}
  /// Called before the server loses all of its data.
  ///
  /// @return False to skip this fault, if the recipe guarantees nothing in that case.
  virtual bool wiped() { return false; }
  /// Called when the faults have ended. act() is not called after this.
  virtual void calm() {}
  /// Polled after calm(). It may make the calls that are needed to reach the final state.
  ///
  /// @return True when all calls have completed and the state is correct.
  virtual bool settled() = 0;

  /// Returns the first violation that the workload recorded, if any.
  [[nodiscard]] const std::optional<violation>& violated() const noexcept { return violated_; }
  /// Called by the exploration before join(). `events` outlives the workload's calls.
  void follow(const event_aftermath& events) noexcept { aftermath_ = &events; }

 protected:
  /// Records a violation, with the invariant's name (a string literal) and a description. It does nothing once
  /// data_lost() is true, because most invariants compare the servers' data with earlier results.
  void broken(std::string_view invariant, std::string text) {
    if (!data_lost()) broken_in_any_case(invariant, std::move(text));
  }
  /// Like broken(), for an invariant that holds even after a deletion or a restore.
  void broken_in_any_case(std::string_view invariant, std::string text) {
    if (!violated_) violated_ = violation{invariant, std::move(text)};
  }
  /// Returns true if an operator has deleted the recipe's znodes, or the servers have returned to a snapshot.
  [[nodiscard]] bool data_lost() const noexcept { return aftermath_ != nullptr && aftermath_->lost_up_to != 0; }
  /// Returns true if the servers have returned to a snapshot.
  [[nodiscard]] bool restored() const noexcept { return aftermath_ != nullptr && aftermath_->restored; }
  /// Returns true if a grant is held, and no recent deletion or restore excuses a second holder.
  [[nodiscard]] bool excludes_others(const grant& one) const noexcept {
    return one.held() && (aftermath_ == nullptr || !aftermath_->excuses(one.fencing_token()));
  }
  /// Checks the error of a failed call. It records a violation unless the code is `session_lost`, `closed`,
  /// `timed_out`, `cancelled`, one of `besides`, or one that names a rare event of this run.
  void failed(const error& why, std::initializer_list<errc> besides = {}) {
    const auto is = [&](errc code) { return why.code() == code; };
    const bool of_a_fault = is(errc::session_lost) || is(errc::closed) || is(errc::timed_out) || is(errc::cancelled);
    const bool of_an_event = aftermath_ != nullptr && aftermath_->errors.contains(why.code());
    if (of_a_fault || of_an_event || std::any_of(besides.begin(), besides.end(), is)) return;
    broken_in_any_case("known errors", why.message());
  }

 private:
  std::optional<violation> violated_;
  const event_aftermath* aftermath_ = nullptr;
};

}  // namespace zkr::testing
