#pragma once

#include <memory>
#include <string>
#include <utility>

#include "client/calls/call.hpp"
#include "client/dispatch/alarm_table.hpp"
#include "zkrecipes/observer.hpp"
#include "zkrecipes/session.hpp"

namespace zkr::detail {

/// The library's own execution contexts.
enum class lane : std::uint8_t { inner_strand, scheduler, loss_thread };

/// The interface through which a part of the client core reads the core's state and requests side effects. A part has
/// no I/O, lock or timer, and knows no other part. The core implements this interface, and calls the parts with its
/// lock held; a unit test records the requests instead. No function runs user code before the core has released its
/// lock.
class effects {
 public:
  using task = unique_function<void()>;
  using call_visitor = unique_function<void(const call&)>;

  virtual ~effects() = default;

  [[nodiscard]] virtual time_point now() const noexcept = 0;
  [[nodiscard]] virtual const session_info& current_session() const noexcept = 0;
  [[nodiscard]] bool is_connected() const noexcept { return current_session().state == session_state::connected; }
  /// Visits the calls that the transport holds, including those whose callers have given up.
  virtual void for_each_in_flight(call_visitor visit) const = 0;
  /// Visits the calls that wait to be sent, apart from the urgent ones.
  virtual void for_each_queued(call_visitor visit) const = 0;

  /// Queues a request of the client's own for the current session.
  virtual void send(std::shared_ptr<call> one) = 0;
  /// Queues a throttled request again after a pause, unless its session or connection has ended by then.
  virtual void send_again_later(std::shared_ptr<call> one) = 0;
  /// Passes the error of a call that has just ended to its caller.
  virtual void call_failed(const std::shared_ptr<call>& one, error why) = 0;
  virtual void give_up_session(errc cause) = 0;

  /// See alarm_table::set() and alarm_table::set_by().
  virtual void set_alarm(alarm which, time_point at) = 0;
  virtual void set_alarm_by(alarm which, time_point at) = 0;

  virtual void run_on(const std::shared_ptr<strand>& where, task work) = 0;
  virtual void post(lane where, task work) = 0;
  /// Runs a task on the scheduler at a later time.
  virtual void post_at(time_point at, task work) = 0;
  /// Runs a task with the client's observer on this thread, after the core has released its lock.
  virtual void afterwards(unique_function<void(observer&)> work) = 0;

  void log(log_level level, std::string line) {
    afterwards([level, line = std::move(line)](observer& to) { to.on_log(level, line); });
  }
  void report(error problem) {
    afterwards([problem = std::move(problem)](observer& to) { to.on_background_error(problem); });
  }
  /// Destroys the elements without the core's lock, because their destructors may be user code.
  template <typename Container>
  void discard(Container all) {
    if (!all.empty()) afterwards([all = std::move(all)](observer&) {});
  }
};

}  // namespace zkr::detail
