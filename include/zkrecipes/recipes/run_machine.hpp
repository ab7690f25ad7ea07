#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// What a machine has come to: one of the two.
struct verdict {
  emit said = {};   ///< By succeed() or conclude(); its `what` is positive.
  grant held = {};  ///< Released unless it is taken.
};

/// Runs a machine for one answer.
///
/// @param done  is called once, where the machine runs or within this call, and must not block (see on_handlers): with
///              `make(verdict)`, or with the error by which the machine or the wait has ended.
template <typename Done, typename Make>
void run_machine(const operations& client, std::unique_ptr<settled_machine> algorithm, Done done, call_options wait,
                 Make make) {
  class answerer final : public driver::listener {
   public:
    answerer(const settled_machine& of, Done to, Make by) : of_(of), done_(std::move(to)), make_(std::move(by)) {}

    void on_emit(const emit& what) override {
      if (done_ && what.what > 0) take()(make_(verdict{.said = what}));
      if (done_ && what.what == emit_failed && what.problem) take()(*what.problem);
    }
    void on_granted(grant given) override {
      if (done_) take()(make_(verdict{.held = std::move(given)}));
    }
    void on_wait_ended(const error& why) override {
      if (done_) take()(of_.interruption(why.code(), why.detail()));
    }
    void on_finish() override { on_wait_ended(error(errc::closed)); }

   private:
    Done take() { return *std::exchange(done_, std::nullopt); }

    const settled_machine& of_;  // the driver has both
    std::optional<Done> done_;
    [[no_unique_address]] Make make_;
  };
  auto listens = std::make_shared<answerer>(*algorithm, std::move(done), std::move(make));
  driver::run(client, std::move(algorithm), std::move(listens), std::move(wait));
}

/// The same where success is all there is to say.
void run_machine(const operations& client, std::unique_ptr<settled_machine> algorithm, handler<void> done,
                 call_options wait);

/// `done`, to be called where the handlers of `client` run.
template <typename T>
[[nodiscard]] auto on_handlers(const operations& client, handler<T> done) {
  return [client = client, done = std::move(done)](result<T> outcome) mutable {
    run_handler(client, [done = std::move(done), outcome = std::move(outcome)]() mutable { done(std::move(outcome)); });
  };
}

}  // namespace zkr::recipes
