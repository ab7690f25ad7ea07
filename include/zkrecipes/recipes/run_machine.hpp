#pragma once

/// @file
/// Running a machine that produces a single result.
///
/// This header is part of the recipe kit, which is for advanced use. You need it only to write a custom recipe (see
/// docs/recipes/own_recipe.md).

#include <memory>
#include <optional>
#include <utility>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// The successful result of a machine. Only one of the two members is set.
struct verdict {
  emit_action said = {};  ///< The message from `succeed()` or `conclude()`, whose `what` is positive.
  grant held = {};        ///< The grant that the machine acquired. It is released unless you move it out.
};

/// The default `notice` function of run_machine().
struct ignore_notices {
  /// Does nothing.
  void operator()(const emit_action& /*what*/) const noexcept {}
};

/// Runs a machine until it produces one result.
///
/// `done` is called once, either with `make(verdict)` or with the error that ended the machine or the wait. It runs on
/// the machine's thread or inside this call, so it must not block. Wrap a user's handler with on_handlers().
/// `notice` is called on the machine's thread for each emit_notice, also after `done`. If the machine throws an
/// exception, the call fails with `invalid_state` and the exception's message. The driver also cancels the machine, so
/// that it can clean up.
template <typename Done, typename Make, typename Notice = ignore_notices>
void run_machine(const operations& client, std::unique_ptr<settled_machine> algorithm, Done done, call_options wait,
                 Make make, Notice notice = {}) {
  class answerer final : public driver::listener {
   public:
    answerer(const settled_machine& of, Done to, Make by, Notice tell)
        : of_(of), done_(std::move(to)), make_(std::move(by)), notice_(std::move(tell)) {}

    void on_emit(const emit_action& what) override {
      if (what.what == emit_notice) notice_(what);
      if (done_ && what.what > 0) answer({.said = what});
      if (done_ && what.what == emit_failed && what.problem) take()(*what.problem);
    }
    void on_granted(grant given) override {
      if (done_) answer({.held = std::move(given)});
    }
    void on_wait_ended(const error& why) override {
      if (done_) take()(of_.interruption(why.code(), why.detail()));
    }
    void on_finish() override { on_wait_ended(error(errc::closed)); }

   private:
    void answer(verdict&& end) {
      auto made = make_(std::move(end));  // If this throws, done_ remains and receives the error.
      take()(std::move(made));
    }
    Done take() { return *std::exchange(done_, std::nullopt); }

    const settled_machine& of_;  // The driver owns both the machine and this listener.
    std::optional<Done> done_;
    [[no_unique_address]] Make make_;
    [[no_unique_address]] Notice notice_;
  };
  auto listens = std::make_shared<answerer>(*algorithm, std::move(done), std::move(make), std::move(notice));
  driver::run(client, std::move(algorithm), std::move(listens), std::move(wait));
}

/// Runs a machine whose result is only success or failure.
void run_machine(const operations& client, std::unique_ptr<settled_machine> algorithm, handler<void> done,
                 call_options wait);

}  // namespace zkr::recipes
