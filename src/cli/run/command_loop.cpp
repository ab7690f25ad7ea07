#include "cli/run/command_loop.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "cli/common/text.hpp"
#include "cli/run/crash_options.hpp"

namespace zkr::cli {
namespace {

/// A failback has no caller, and the user would otherwise never learn why it does not happen. The same goes for a
/// job's wrong clock.
class handoff_warnings final : public observer {
 public:
  void on_background_error(const error& problem) override {
    if (problem.operation() == "hand_off") fmt::print(stderr, "zkr: warning: {}\n", printable(problem.message()));
    if (problem.operation() == "scheduled_job") {
      fmt::print(stderr, "zkr: warning: {}: {}\n", printable(problem.path()), printable(problem.detail()));
    }
  }
};

}  // namespace

command_loop::command_loop(const connection_settings& connection, supervisor* runner)
    : connection_(connection),
      supervisor_(runner),
      signals_({SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGTSTP, SIGCONT}),
      mail_(std::make_shared<inbox<unique_function<void()>>>()) {}

int command_loop::run(std::optional<duration> warn_before) {
  new_deadline();
  auto options = make_client_options(connection_);
  options.operation_timeout = default_timeout;  // --timeout limits the wait for the resource, not each request
  options.warn_before = warn_before;
  if (!options.observer) options.observer = std::make_shared<handoff_warnings>();
  connecting_.emplace(
      [this, options = std::move(options), wait = remaining_wait()] {
        return connect_as_holder(connection_, options, wait, supervisor_ != nullptr ? supervisor_->all_clear() : -1);
      },
      mail_->wake());
  for (auto until = no_deadline; !status_;) {
    wait(until);
    while (const auto number = signals_.read()) on_signal(*number);
    take_connection();
    while (auto work = mail_->take()) (*work)();
    take_reports();
    until = poll_state();
    if (survivors_ != survivors::none) warn_of_survivors();
    if (std::exchange(continued_, false) && command_runs_ && may_continue()) supervisor_->forward(SIGCONT);
    if (!output_works_ && !stopping_) {
      fmt::print(stderr, "zkr: stopping because standard output was closed\n");
      stop(SIGTERM);
    }
  }
  give_up_.request_stop();
  connecting_.reset();
  client_.close();
  return output_works_ ? *status_ : exit_status::failure;
}

void command_loop::new_deadline() {
  deadline_ = connection_.timeout ? deadline_after(boot_clock::now(), *connection_.timeout) : no_deadline;
}

call_options command_loop::remaining_wait() const {
  return {.timeout = deadline_ - boot_clock::now(), .stop = give_up_.get_token()};
}

void command_loop::wait(time_point until) {
  int timeout_ms = connecting_ ? connecting_->remind(connection_) : -1;
  if (until != no_deadline) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - boot_clock::now());
    timeout_ms = static_cast<int>(std::max<std::int64_t>(left.count(), 0));
  }
  pollfd polled[] = {{signals_.fd(), POLLIN, 0},
                     {mail_->fd(), POLLIN, 0},
                     {supervisor_ != nullptr ? supervisor_->fd() : -1, POLLIN, 0},
                     when_nobody_reads};
  poll(polled, uses_output() && !stopping_ ? 4 : 3, timeout_ms);
  mail_->wake().clear();
  if (polled[3].revents != 0) output_works_ = false;
}

void command_loop::on_signal(int number) {
  switch (number) {
    case SIGTSTP:
      // The command stops with us. The supervisor keeps running, and kills the command if the lease runs out.
      if (command_runs_) supervisor_->forward(SIGSTOP);
      raise(SIGSTOP);
      break;
    case SIGCONT: continued_ = true; break;
    case SIGUSR1:
    case SIGUSR2:
      if (command_runs_) supervisor_->forward(number);
      break;
    default:
      if (survivors_ != survivors::none)
        exit_without_release("exiting although processes of the command are still running");
      stop(number);
  }
}

void command_loop::stop(int signal) {
  stopping_ = true;
  stop_signal_ = signal;
  give_up_.request_stop();  // cancels a pending wait, whose handler then sets the status
  if (command_runs_) {
    supervisor_->forward(signal, signals_.typed());
  } else if (release()) {
    status_ = exit_status::ok;
  }
}

void command_loop::take_connection() {
  auto connected = connecting_ ? connecting_->take() : std::nullopt;
  if (!connected) return;
  connecting_.reset();
  if (!*connected) {
    const auto& why = connected->error();
    status_ = why.code() == errc::timed_out ? complain_about_connecting(why, connection_) : report_not_acquired(why);
    return;
  }
  client_ = std::move(**connected);
  if (const int status = check_access(); status != exit_status::ok) {
    status_ = status;
    return;
  }
  begin();
}

void command_loop::take_reports() {
  while (supervisor_ != nullptr && !status_) {
    const auto report = supervisor_->read();
    if (!report) return;
    on_report(*report);
  }
}

void command_loop::on_report(supervisor::report report) {
  using kind = supervisor::report::kind;
  switch (report.what) {
    case kind::started: break;
    case kind::stopped: supervisor_->stop_like(report); break;
    case kind::survivors: warn_of_survivors(); break;
    case kind::ended:
      command_runs_ = false;
      if (std::exchange(survivors_, survivors::none) != survivors::none) {
        fmt::print(stderr, "zkr: the remaining processes of the command have exited\n");
        if (!still_held()) report.ended_by_us = true;  // they may have overlapped with the next holder
      }
      on_command_end(report);
      break;
    case kind::unsupervised:
      if (command_runs_) {
        exit_without_release(
            "both supervising processes were killed, so processes of the command may still be running");
      }
      [[fallthrough]];
    case kind::vanished:
      survivors_ = survivors::none;
      fmt::print(stderr, "zkr: a supervising process was killed, so the command {}\n",
                 std::exchange(command_runs_, false) ? "was terminated" : "cannot be run");
      release();
      status_ = exit_status::failure;
      break;
  }
}

/// The tool keeps the resource for as long as it can, because the survivors may still be using it.
void command_loop::warn_of_survivors() {
  const auto now = still_held() ? survivors::resource_held : survivors::resource_lost;
  if (std::exchange(survivors_, now) == now) return;
  if (now == survivors::resource_held) {
    fmt::print(stderr, "zkr: keeping {} until these processes exit; send SIGTERM to stop waiting\n", resource());
  } else {
    fmt::print(stderr,
               "zkr: {} was lost, so these processes may run at the same time as the next holder; waiting until they "
               "exit; send SIGTERM to stop waiting\n",
               resource());
  }
}

/// Skips all destructors. They would close the session, which would hand the resource to the next process at once.
void command_loop::exit_without_release(std::string_view reason) const {
  fmt::print(stderr, "zkr: {}; not releasing {}, which ends with the session timeout at the latest\n", reason,
             resource());
  std::_Exit(exit_status::failure);
}

}  // namespace zkr::cli
