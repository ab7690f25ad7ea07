#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/calls/classify.hpp"
#include "client/deadline.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/timer.hpp"

namespace zkr::detail {

/// Returns a handle whose handlers run on an internal strand, which the application's handlers cannot block. If
/// `max_in_flight` is reached, a call through this handle waits instead of failing with `overloaded`.
[[nodiscard]] operations on_step_strand(const operations& client);
[[nodiscard]] bool has_client(const operations& client) noexcept;
/// Returns `wait`, with client_options::operation_timeout if it has no timeout.
[[nodiscard]] call_options with_operation_timeout(const operations& client, call_options wait);
/// Returns how many requests an operation may have in flight if it wants `wanted`. That is at most half of
/// client_options::max_in_flight, so that the application's other calls do not fail with `overloaded`.
[[nodiscard]] std::size_t share_of_requests(const operations& client, std::size_t wanted) noexcept;
/// Returns the pause before a retry, which doubles with the number of earlier `failures`, up to a second.
[[nodiscard]] duration retry_pause(const operations& client, int failures) noexcept;

/// The base class of an operation that takes several requests, and is not written as a recipes::machine. The steps run
/// on one strand, under one deadline and one stop token. The operation completes once, when none of its steps is in
/// flight. No write of the operation is applied after that, unless the operation's error has outcome::unknown.
///
/// A derived class implements begin(). It sends requests with read() and write(), which retry them. For any other step, it
/// gets a handler from step(), write_step() or machine_step(), and the options from remaining(). Only these handlers keep
/// the operation alive, so the operation is freed if an executor discards them.
template <typename T>
class multi_step_operation : public std::enable_shared_from_this<multi_step_operation<T>> {
 public:
  /// @param steps The steps run on this handle's strand. Pass on_step_strand(), unless the steps call application code.
  multi_step_operation(operations steps, std::string_view name, std::string path, call_options wait)
      : steps_(std::move(steps)),
        name_(name),
        path_(std::move(path)),
        limit_(steps_, with_operation_timeout(steps_, std::move(wait))) {}
  multi_step_operation(const multi_step_operation&) = delete;
  multi_step_operation& operator=(const multi_step_operation&) = delete;
  virtual ~multi_step_operation() = default;

  /// @param done  It is called on the strand of the steps.
  void run(handler<T> done) {
    done_ = std::move(done);
    recipes::run_handler(operations(steps_), [self = this->shared_from_this()] {
      self->begin();
      self->finish_if_done();
    });
  }

 protected:
  virtual void begin() = 0;

  /// Calls `send` with a handler, and retries after a pause for as long as recipes::classify() returns `again`. `react` gets
  /// the last result. Requests that are sent during the pause overtake the retry.
  template <typename Answer, typename Send, typename React>
  void read(Send send, React react) {
    request<Answer, false>(std::move(send), std::move(react), 0);
  }
  /// Like read(), for a write. A write whose outcome is unknown is not retried.
  template <typename Answer, typename Send, typename React>
  void write(Send send, React react) {
    request<Answer, true>(std::move(send), std::move(react), 0);
  }

  /// Calls `then` after `span`, or at once if `span` is zero. The operation fails if it times out or is cancelled first.
  template <typename Then>
  void sleep(duration span, Then then) {
    if (span == duration::zero()) return then();
    auto react = [this, then = std::move(then)](const result<void>& waited) mutable {
      waited ? then() : fail(waited.error());
    };
    start_wait(steps_, span, machine_step<void>(std::move(react)), remaining());
  }

  /// Returns the handler for a step that reads. `react` gets the result, unless this operation has ended meanwhile. The
  /// handler keeps the operation alive.
  template <typename Answer, typename React>
  handler<Answer> step(React react) {
    ++outstanding_;
    return [self = this->shared_from_this(), react = std::move(react)](result<Answer> answer) mutable {
      --self->outstanding_;
      if (!self->ended()) react(std::move(answer));
      self->finish_if_done();
    };
  }
  /// Like step(), for a write. Once a write was applied, or may have been, a failure of the operation has
  /// outcome::unknown.
  template <typename Answer, typename React>
  handler<Answer> write_step(React react) {
    return [self = this->shared_from_this(), answered = step<Answer>(std::move(react))](result<Answer> answer) mutable {
      if (answer || answer.error().outcome() == outcome::unknown) self->changed_ = true;
      answered(std::move(answer));
    };
  }
  /// Like step(), for a handler that is called on another strand, such as that of run_machine().
  template <typename Answer, typename React>
  handler<Answer> machine_step(React react) {
    return [on = steps_, answered = step<Answer>(std::move(react))](result<Answer> answer) mutable {
      recipes::run_handler(
          on, [answered = std::move(answered), answer = std::move(answer)]() mutable { answered(std::move(answer)); });
    };
  }
  /// Call this when it is certain that none of the operation's writes has been applied, or will be.
  void nothing_was_applied() noexcept { changed_ = false; }

  /// Binds all later steps to the current session, or to the next one if the current one is lost, and then calls `then`.
  template <typename Then>
  void pin_session(Then then) {
    auto pin = [this, then = std::move(then)](const result<void>& connected) mutable {
      if (!connected) return fail(connected.error());
      steps_ = steps_.pinned();
      then();
    };
    if (steps_.session().state != session_state::lost) return pin({});
    read<void>([this](auto done) { steps_.async_sync("/", std::move(done), remaining()); }, std::move(pin));
  }

  /// Returns the options for the next step, with the remaining time.
  [[nodiscard]] call_options remaining() const { return limit_.left(); }
  [[nodiscard]] const deadline& limit() const noexcept { return limit_; }
  [[nodiscard]] operations& steps() noexcept { return steps_; }
  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] std::string_view name() const noexcept { return name_; }
  [[nodiscard]] std::size_t outstanding() const noexcept { return outstanding_; }
  [[nodiscard]] bool ended() const noexcept { return outcome_.has_value(); }

  /// Sets the operation's result. An error reaches the caller with its text unchanged. Only the first result counts.
  void end(result<T> how) {
    if (!outcome_) outcome_.emplace(std::move(how));
  }
  void succeed(result<T> value) { end(std::move(value)); }
  /// Ends the operation with the error of a step.
  void fail(const error& why) {
    if (ended()) return;
    error own(why.code(), name_, why.path().empty() ? path_ : why.path(), why.detail());
    own_sent_ = why.sent();
    if (const auto index = why.failed_operation()) own.set_failed_operation(*index);
    end(std::move(own));
  }

 private:
  template <typename Answer, bool Writes, typename Send, typename React>
  void request(Send send, React react, int failures) {
    auto on_answer = [this, send, react = std::move(react), failures](result<Answer> answer) mutable {
      if (answer || recipes::classify(answer.error()) != recipes::trouble::again) return react(std::move(answer));
      auto retry = [this, send = std::move(send), react = std::move(react), failures,
                    why = answer.error()](const result<void>& waited) mutable {
        if (waited) return request<Answer, Writes>(std::move(send), std::move(react), failures + 1);
        react(result<Answer>(error(waited.error().code(), name_, why.path(),
                                   "the last attempt failed with " + std::string(to_string(why.code())))));
      };
      start_wait(steps_, retry_pause(steps_, failures), machine_step<void>(std::move(retry)), remaining());
    };
    if constexpr (Writes) {
      send(write_step<Answer>(std::move(on_answer)));
    } else {
      send(step<Answer>(std::move(on_answer)));
    }
  }

  void finish_if_done() {
    if (!outcome_ || outstanding_ != 0 || !done_) return;
    if (!*outcome_ && (own_sent_ || changed_)) {
      outcome_->error().set_sent(changed_ ? outcome::unknown : outcome::not_applied);
    }
    auto done = std::exchange(done_, nullptr);
    done(*std::move(outcome_));
  }

  operations steps_;
  const std::string_view name_;
  const std::string path_;
  const deadline limit_;
  handler<T> done_;
  std::size_t outstanding_ = 0;
  bool changed_ = false;  ///< Whether a write was applied, or may have been.
  bool own_sent_ = false;
  std::optional<result<T>> outcome_;
};

/// Runs the multi-step operation that `make` returns, and blocks until it has completed.
template <typename T, typename Make>
result<T> block_on_multi_step(const operations& client, std::string_view name, Make make) {
  return recipes::block_on<T>(client, name, [&](handler<T> done) { make()->run(std::move(done)); });
}

/// The asynchronous form: `done` runs where the handlers of `client` run.
template <typename T, typename Make>
void start_multi_step(const operations& client, std::string_view name, handler<T> done, Make make) {
  if (!has_client(client)) {
    if (done) done(error(errc::closed, name));
    return;
  }
  make()->run(done ? handler<T>(recipes::on_handlers(client, std::move(done))) : handler<T>([](const result<T>&) {}));
}

}  // namespace zkr::detail
