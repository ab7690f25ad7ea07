#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/calls/call.hpp"
#include "zkrecipes/observer.hpp"
#include "zkrecipes/scheduler.hpp"
#include "zkrecipes/session.hpp"

namespace zkr::detail {

/// The reasons for which the client core wakes up by itself.
enum class core_timer : std::uint8_t {
  deadline,       ///< A call may have timed out.
  retry,          ///< A throttled request of the client's own is due again.
  session_loss,   ///< A suspended session counts as lost.
  reopen,         ///< The client opens its next transport.
  attempt,        ///< The client stops an attempt to reconnect to an earlier session.
  chroot_check,   ///< The client repeats a throttled check of the chroot.
  stray_search,   ///< The client retries an interrupted search for leftover ephemeral znodes.
  watch_poll,     ///< The client polls znodes whose watches have been silent.
  watch_cleanup,  ///< The client removes watches whose owners are gone.
  renewal,        ///< A lease renewal is due.
  leave_server,   ///< The server may have been silent for too long.
  close,          ///< A closing client has finished its recipes' pending writes, or has run out of time.
  lease_end,      ///< A lease may be at risk or have ended. Only this timer runs on the loss thread.
};

/// Owns the timers of a client core, at most one of each kind. The core's lock guards the table.
class timer_table {
 public:
  /// Returns the task of a timer. The task must call take() with the same arguments before it acts.
  using task_factory = std::function<unique_function<void()>(core_timer which, time_point at)>;

  timer_table(scheduler& clock, scheduler& loss_clock, task_factory make_task)
      : clock_(clock), loss_clock_(loss_clock), make_task_(std::move(make_task)) {}

  /// Replaces the time of a timer. `no_deadline` cancels the timer.
  void set(core_timer which, time_point at) {
    auto& one = entry_of(which);
    if (one.at == at) return;
    auto& clock = which == core_timer::lease_end ? loss_clock_ : clock_;
    if (one.at != no_deadline) clock.cancel(one.timer);
    one = {at, at == no_deadline ? 0 : clock.schedule(at, make_task_(which, at))};
  }
  /// Like set(), but leaves an earlier time as it is.
  void set_by(core_timer which, time_point at) {
    if (at < entry_of(which).at) set(which, at);
  }
  void cancel_all() {
    for (std::size_t i = 0; i < entries_.size(); ++i) set(static_cast<core_timer>(i), no_deadline);
  }
  /// Returns false if the timer was replaced or cancelled while its task was waiting for the core's lock.
  [[nodiscard]] bool take(core_timer which, time_point at) noexcept {
    if (entry_of(which).at != at) return false;
    entry_of(which) = {};
    return true;
  }

 private:
  struct entry {
    time_point at = no_deadline;
    scheduler::timer timer = 0;
  };
  [[nodiscard]] entry& entry_of(core_timer which) noexcept { return entries_[static_cast<std::size_t>(which)]; }

  scheduler& clock_;
  scheduler& loss_clock_;
  const task_factory make_task_;
  std::array<entry, static_cast<std::size_t>(core_timer::lease_end) + 1> entries_{};
};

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

  /// See timer_table::set() and timer_table::set_by().
  virtual void set_timer(core_timer which, time_point at) = 0;
  virtual void set_timer_by(core_timer which, time_point at) = 0;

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
