#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <utility>

#include "zkrecipes/scheduler.hpp"

namespace zkr::detail {

/// The reasons for which the client core wakes up by itself.
enum class alarm : std::uint8_t {
  deadline,       ///< A call may have timed out.
  retry,          ///< A throttled request of the client's own is due again.
  session_loss,   ///< A suspended session counts as lost.
  reopen,         ///< The client opens its next transport.
  attempt,        ///< The client stops sending an earlier session's ID in handshakes.
  chroot_check,   ///< The client repeats a throttled check of the chroot.
  stray_search,   ///< The client repeats an interrupted search for stray ephemeral znodes.
  watch_poll,     ///< The client polls znodes whose watches have been silent.
  watch_cleanup,  ///< The client removes watches whose owners are gone.
  renewal,        ///< A heartbeat is due.
  leave_server,   ///< The server may have been silent for too long.
  close,          ///< A closing client has stored its accepted work, or has no more time for that.
  lease_end,      ///< Holders may have to be warned or stopped. Only this alarm runs on the loss thread.
};

/// Owns the timers of a client core, at most one for each alarm. The core's lock guards the table.
class alarm_table {
 public:
  /// Returns the task of a timer. The task must call take() with the same arguments before it acts.
  using task_factory = std::function<unique_function<void()>(alarm which, time_point at)>;

  alarm_table(scheduler& clock, scheduler& loss_clock, task_factory make_task)
      : clock_(clock), loss_clock_(loss_clock), make_task_(std::move(make_task)) {}

  /// Replaces the time of an alarm. `no_deadline` cancels the alarm.
  void set(alarm which, time_point at) {
    auto& one = entry_of(which);
    if (one.at == at) return;
    auto& clock = which == alarm::lease_end ? loss_clock_ : clock_;
    if (one.at != no_deadline) clock.cancel(one.timer);
    one = {at, at == no_deadline ? 0 : clock.schedule(at, make_task_(which, at))};
  }
  /// Like set(), but leaves an earlier time as it is.
  void set_by(alarm which, time_point at) {
    if (at < entry_of(which).at) set(which, at);
  }
  void cancel_all() {
    for (std::size_t i = 0; i < entries_.size(); ++i) set(static_cast<alarm>(i), no_deadline);
  }
  /// Returns false if the alarm was replaced or cancelled while its task was waiting for the core's lock.
  [[nodiscard]] bool take(alarm which, time_point at) noexcept {
    if (entry_of(which).at != at) return false;
    entry_of(which) = {};
    return true;
  }

 private:
  struct entry {
    time_point at = no_deadline;
    scheduler::timer timer = 0;
  };
  [[nodiscard]] entry& entry_of(alarm which) noexcept { return entries_[static_cast<std::size_t>(which)]; }

  scheduler& clock_;
  scheduler& loss_clock_;
  const task_factory make_task_;
  std::array<entry, static_cast<std::size_t>(alarm::lease_end) + 1> entries_{};
};

}  // namespace zkr::detail
