#pragma once

/// @file
/// Hooks for logging and metrics.
///
/// See docs/operating/overview.md.

#include <cstddef>
#include <string_view>

#include "zkrecipes/error.hpp"
#include "zkrecipes/log_level.hpp"
#include "zkrecipes/session.hpp"

namespace zkr {

namespace recipes {
struct machine_step;
}

/// Receives a client's internal events, for logging and metrics. Override the functions that you need; the defaults do
/// nothing. Install it with client_options::observer, where it replaces the default observer, which prints background
/// errors on standard error and measures nothing.
///
/// @par Thread safety
/// The functions are called from any of the library's threads, possibly at the same time, so they must be thread-safe.
/// They must return quickly, must not throw, and must not call the client.
class observer {
 public:
  virtual ~observer() = default;

  /// Receives a diagnostic message, which never contains znode data or credentials. Messages from libzookeeper are
  /// rate-limited.
  virtual void on_log(log_level level, std::string_view line) { (void)level, (void)line; }
  /// Called after every change of the session state.
  virtual void on_session(const session_info& session) { (void)session; }
  /// Called when an operation completes, with its latency and its error (null on success). Requests that recipes and
  /// subscriptions make internally are not reported.
  virtual void on_operation(std::string_view operation, duration latency, const error* problem) {
    (void)operation, (void)latency, (void)problem;
  }
  /// Called when the number of pending operations changes. `in_flight` operations have been sent, and `waiting` ones
  /// are waiting for a connection or for a free slot.
  virtual void on_load(std::size_t in_flight, std::size_t waiting) { (void)in_flight, (void)waiting; }
  /// Called just before the handler of a watch or subscription runs. `lag` is the time since the client received the
  /// notification.
  virtual void on_watch(duration lag) { (void)lag; }
  /// Called when the lease is renewed while a grant is held. `left` is how much of the lease remained, or zero if the
  /// renewal came too late. Compare it with `session_timeout`: it approaches zero as the servers or this process slow
  /// down.
  virtual void on_lease(duration left, duration session_timeout) { (void)left, (void)session_timeout; }
  /// Called when a lock, permit or leadership is acquired (`given` is true) and when it ends (`given` is false).
  virtual void on_grant(std::string_view path, std::int64_t fencing_token, bool given) {
    (void)path, (void)fencing_token, (void)given;
  }
  /// Called after a recipe's state machine has handled an event, for tracing. See recipes::machine_step.
  virtual void on_machine_step(const recipes::machine_step& step) { (void)step; }
  /// Reports a failure that has no caller to return to, such as a failed cleanup or a release in a destructor.
  ///
  /// A client without an observer prints these errors and the exceptions of handlers on standard error, which never raises
  /// SIGPIPE. It prints a repeated error only once per minute, limits the total rate, and counts the rest in a line with
  /// `event=background_errors_omitted`. To silence the client, pass an observer that overrides nothing.
  virtual void on_background_error(const error& problem) { (void)problem; }
  /// Reports that a user callback threw an exception. `what` is the exception's message.
  virtual void on_callback_exception(std::string_view what) { (void)what; }

 protected:
  observer() = default;
  observer(const observer&) = default;
  observer& operator=(const observer&) = default;
};

}  // namespace zkr
