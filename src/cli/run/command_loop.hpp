#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "cli/common/follow.hpp"
#include "cli/run/supervisor.hpp"

namespace zkr::cli {

/// One run of `zkr elect`, `lock` or `register`. It connects, and handles signals, standard output and the user's command.
/// A derived class acquires and keeps the resource under which the command runs: a lock, leadership or registration.
///
/// One thread does all the work. Signals, the library's threads and the supervisor only wake it, and it then polls the
/// current state, so nothing depends on the order in which notifications arrive.
class command_loop {
 public:
  command_loop(const command_loop&) = delete;
  command_loop& operator=(const command_loop&) = delete;
  virtual ~command_loop() = default;

  /// @param warn_before  the client option of that name.
  /// @return the tool's exit status.
  int run(std::optional<duration> warn_before = std::nullopt);

 protected:
  /// `runner` runs the command and outlives this object. It is nullptr if there is no command.
  command_loop(const connection_settings& connection, supervisor* runner);

  /// Called once, when `client_` is connected. @return the result of `check_acl`.
  [[nodiscard]] virtual int check_access() = 0;
  /// Starts to acquire the resource.
  virtual void begin() = 0;
  /// Called after each wake-up. @return the latest time for the next wake-up.
  virtual time_point poll_state() = 0;
  /// Releases the resource. @return false if it was not held.
  virtual bool release() = 0;
  /// Whether the resource is held now.
  [[nodiscard]] virtual bool still_held() const = 0;
  /// Names the resource for messages, as in "the lock on /jobs".
  [[nodiscard]] virtual std::string resource() const = 0;
  /// Called when the command and all of its descendants have exited.
  virtual void on_command_end(const supervisor::report& end) = 0;
  /// Prints why the resource was not acquired. @return the exit status.
  [[nodiscard]] virtual int report_not_acquired(const error& why) const = 0;
  /// Whether the tool writes to standard output, and therefore has to exit when the reader closes it.
  [[nodiscard]] virtual bool uses_output() const { return supervisor_ == nullptr; }
  /// Whether a stopped command may be resumed.
  [[nodiscard]] virtual bool may_continue() const { return true; }

  /// Returns a function with which the library's threads post work to the loop. It may outlive this object.
  [[nodiscard]] auto poster() const {
    return [to = mail_](unique_function<void()> work) { to->put(std::move(work)); };
  }
  /// Restarts the time limit of --timeout.
  void new_deadline();
  /// Options for a call that waits until that time limit, or until a signal arrives.
  [[nodiscard]] call_options remaining_wait() const;

  const connection_settings& connection_;
  supervisor* const supervisor_;
  client client_;
  bool command_runs_ = false;  ///< True until the command and all of its descendants have exited.
  bool stopping_ = false;
  int stop_signal_ = 0;  ///< The signal that set `stopping_`.
  bool output_works_ = true;
  std::optional<int> status_;  ///< Setting it ends the loop.

 private:
  /// Whether processes of the command have survived SIGKILL, and what the user was last told about the resource.
  enum class survivors { none, resource_held, resource_lost };

  void wait(time_point until);
  void on_signal(int number);
  void stop(int signal);
  void take_connection();
  void take_reports();
  void on_report(supervisor::report report);
  void warn_of_survivors();
  [[noreturn]] void exit_without_release(std::string_view reason) const;

  signal_source signals_;
  const std::shared_ptr<inbox<unique_function<void()>>> mail_;
  std::stop_source give_up_;
  std::optional<background_connect> connecting_;
  time_point deadline_ = no_deadline;
  bool continued_ = false;  ///< SIGCONT has arrived.
  survivors survivors_ = survivors::none;
};

}  // namespace zkr::cli
