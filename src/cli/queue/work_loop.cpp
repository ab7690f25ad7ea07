#include "cli/queue/work_loop.hpp"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "cli/common/acl_check.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/job_runs.hpp"
#include "cli/common/output_end.hpp"
#include "cli/common/runnable.hpp"
#include "cli/common/text.hpp"
#include "cli/run/command_loop.hpp"
#include "cli/run/crash_options.hpp"

namespace zkr::cli {
namespace {

using namespace std::chrono_literals;

int complain_about_input() {
  fmt::print(stderr, "zkr: cannot prepare the command's standard input: {}\n", std::generic_category().message(errno));
  return exit_status::failure;
}

/// Makes standard input a file in memory. The supervisor and every command inherit it, together with its offset.
bool replace_standard_input() {
  const int file = memfd_create("task", 0);
  if (file <= STDIN_FILENO) return file == STDIN_FILENO;
  const descriptor owned(file);
  return dup2(file, STDIN_FILENO) == STDIN_FILENO;
}

/// Call it only while no process of the command exists.
bool fill_standard_input(const std::string& data) {
  return ftruncate(STDIN_FILENO, 0) == 0 &&
         pwrite(STDIN_FILENO, data.data(), data.size(), 0) == static_cast<ssize_t>(data.size()) &&
         lseek(STDIN_FILENO, 0, SEEK_SET) == 0;
}

bool output_has_no_reader() {
  pollfd output = when_nobody_reads;
  return poll(&output, 1, 0) == 1 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

class work_loop final : public command_loop {
 public:
  work_loop(const connection_settings& connection, const work_settings& settings, supervisor* runner)
      : command_loop(connection, runner), settings_(settings) {}

 private:
  /// How often --until-empty checks whether other workers have finished the remaining tasks.
  static constexpr duration empty_poll = 200ms;

  using wake_callback = std::stop_callback<std::function<void()>>;
  struct attempt {
    attempt(claimed_task claimed, const std::function<void()>& wake)
        : task(std::move(claimed)), at_risk(task.at_risk(), wake), lost(task.lost(), wake) {}
    claimed_task task;
    wake_callback at_risk;
    wake_callback lost;
    time_point announced = task.valid_until();  ///< The end of the lease, as the supervisor knows it.
    time_point warn_at = no_deadline;           ///< When the command gets SIGTERM because of --time-limit.
    bool warned = false;
    bool over = false;
  };

  int check_access() override {
    if (settings_.until_empty) {  // a mistyped path would look like a queue whose work is done
      const auto found = work_queue(client_, settings_.queue).status();
      if (!found) return complain(found.error());
    }
    return check_queue_path(client_, settings_.queue, {});
  }

  /// The time from SIGTERM to the end of the claim. The command has three quarters of it, and SIGKILL the rest.
  [[nodiscard]] duration time_to_exit() const { return client_.session().timeout / 10; }

  /// The claim outlasts --time-limit, because the command gets SIGTERM only then.
  [[nodiscard]] work_queue_options claim_options() const {
    auto options = settings_.queue;
    if (auto& limit = options.task_time_limit) *limit += std::min(time_to_exit(), duration::max() - *limit);
    return options;
  }

  void begin() override {
    if (!queue_) queue_.emplace(client_, claim_options());
    if (stopping_ || runs_ == settings_.most_tasks) {
      status_ = exit_status::ok;
      return;
    }
    auto done = [this, post = poster()](result<claimed_task> taken) {
      post([this, taken = std::move(taken)]() mutable { on_taken(std::move(taken)); });
    };
    auto wait = remaining_wait();
    if (!settings_.until_empty) return queue_->async_take(std::move(done), std::move(wait));
    queue_->async_try_take(
        [this, post = poster(), done](result<std::optional<claimed_task>> taken) mutable {
          if (!taken.has_value()) return done(std::move(taken).error());
          if (*taken) return done(std::move(**taken));
          post([this] { exit_if_empty(); });
        },
        std::move(wait));
  }

  void exit_if_empty() {
    const auto now = queue_->status(remaining_wait());
    if (!now) {
      status_ = report_not_acquired(now.error());
    } else if (now->stored <= now->dead) {
      status_ = exit_status::ok;
    } else {
      look_again_at_ = boot_clock::now() + empty_poll;
    }
  }

  void on_taken(result<claimed_task> taken) {
    if (!taken) {
      status_ = report_not_acquired(taken.error());
      return;
    }
    auto& task = attempt_.emplace(*std::move(taken), [post = poster()] { post(nullptr); }).task;
    const bool is_ready = fill_standard_input(task.data());
    if (!is_ready) status_ = complain_about_input();
    if (!is_ready || stopping_ || !task.held()) {
      release();
      if (is_ready) begin();
      return;
    }
    const auto warn = time_to_exit();
    if (const auto limit = settings_.queue.task_time_limit)
      attempt_->warn_at = deadline_after(boot_clock::now(), *limit);
    command_runs_ = true;
    supervisor_->run(attempt_->announced,
                     {.reserve = std::min(std::clamp<duration>(warn / 4, 50ms, 1s), warn / 2),
                      .leftover_wait = default_leftover_wait},
                     {{"ZKR_FENCING_TOKEN", fmt::to_string(task.fencing_token())},
                      {"ZKR_PATH", settings_.queue.path},
                      {"ZKR_NODE", task.path()},
                      {"ZKR_ID", settings_.queue.id},
                      {"ZKR_TASK_ID", fmt::to_string(task.id())},
                      {"ZKR_TASK_ATTEMPT", fmt::to_string(task.attempt())}});
  }

  time_point poll_state() override {
    const auto now = boot_clock::now();
    if (!status_ && look_again_at_ != no_deadline && (now >= look_again_at_ || stopping_)) {
      look_again_at_ = no_deadline;
      begin();
    }
    if (!command_runs_ || attempt_->over) return look_again_at_;
    const auto& task = attempt_->task;
    const auto valid_until = task.valid_until();  // read first: the value is valid only if held() is true afterwards
    if (!task.held()) {
      attempt_->over = true;
      supervisor_->lost();
      return no_deadline;
    }
    if (std::exchange(attempt_->announced, valid_until) != valid_until) supervisor_->renewed(valid_until);
    if ((task.at_risk().stop_requested() || now >= attempt_->warn_at) && !std::exchange(attempt_->warned, true))
      supervisor_->at_risk();
    // The library does not report renewals.
    const auto next = now + std::clamp<duration>(client_.session().timeout / 40, 10ms, 100ms);
    return attempt_->warned ? next : std::min(next, attempt_->warn_at);
  }

  void on_command_end(const supervisor::report& end) override {
    const int status = end.wait_status ? exit_status_of(*end.wait_status) : exit_status::cannot_run;
    if (end.ended_by_us) {
      give_up(boot_clock::now() >= attempt_->warn_at ? "the task exceeded its time limit"
                                                     : "the worker's lease was lost or was about to be lost",
              after_failure::retry);
    } else if (stopping_) {  // a command that traps the signal may exit with 0 although it has not finished
      give_up("the worker was stopped", after_failure::put_back);
    } else if (status != 0 && output_has_no_reader()) {
      give_up("the command failed after standard output was closed", after_failure::put_back);
      output_works_ = false;
      status_ = exit_status::failure;
    } else if ((status == exit_status::cannot_run || status == exit_status::no_such_command) &&
               check_runnable(settings_.command.front()) != exit_status::ok) {
      give_up("the command could not be started", after_failure::put_back);
      status_ = status;
    } else if (status != 0) {
      give_up(fmt::format("the command exited with status {}", status),
              status == settings_.reject_status ? after_failure::dead_letter : after_failure::retry);
    } else if (end.cut_off) {
      give_up("the command left processes that had to be terminated", after_failure::retry);
    } else {
      finish();
    }
    attempt_.reset();
    ++runs_;
    new_deadline();
    if (!status_) begin();
  }

  void finish() {
    // The call ends with the session at the latest.
    const auto finished = attempt_->task.finish({}, {.timeout = duration::max()});
    if (finished) return;
    fmt::print(stderr, "zkr: task {} succeeded, but may run again: {}\n", attempt_->task.id(),
               printable(finished.error().message()));
  }

  void give_up(const std::string& reason, after_failure next) {
    auto& task = attempt_->task;
    const bool is_last = next == after_failure::dead_letter || task.attempt() >= settings_.queue.max_attempts;
    fmt::print(stderr, "zkr: task {}, attempt {}: {}; {}\n", task.id(), task.attempt(), reason,
               next == after_failure::put_back ? "the attempt does not count"
               : is_last                       ? "it becomes a dead letter, see zkr queue status"
                                               : "it will be retried");
    (void)task.fail(reason, next, {.timeout = 5s});  // otherwise another worker does so after this session
  }

  bool release() override {
    if (!attempt_) return false;
    (void)attempt_->task.fail({}, after_failure::put_back, {.timeout = 5s});
    attempt_.reset();
    return true;
  }

  [[nodiscard]] bool still_held() const override { return attempt_ && attempt_->task.held(); }
  [[nodiscard]] bool may_continue() const override { return still_held(); }
  [[nodiscard]] std::string resource() const override {
    return fmt::format("the claim on a task of {}", printable(settings_.queue.path));
  }

  [[nodiscard]] int report_not_acquired(const error& why) const override {
    if (why.code() == errc::cancelled) return exit_status::ok;
    if (why.code() != errc::timed_out) return queue_ ? complain(why) : complain_about_connecting(why, connection_);
    fmt::print(stderr, "zkr: timed out after {} waiting for a task of {}\n",
               format_duration(connection_.timeout.value_or(0s)), printable(settings_.queue.path));
    return exit_status::not_elected;
  }

  const work_settings& settings_;
  std::optional<work_queue> queue_;
  std::optional<attempt> attempt_;
  std::uint64_t runs_ = 0;
  time_point look_again_at_ = no_deadline;
};

}  // namespace

int check_queue_path(const client& with, const work_queue_options& queue, const call_options& wait) {
  if (belongs_to_job(with, queue.path, wait)) {
    fmt::print(stderr, "zkr: {} belongs to a scheduled job; give the queue another path\n", printable(queue.path));
    return exit_status::failure;
  }
  return check_acl(with, queue.acl, {.directory = queue.path, .relied_on = {queue.path}});
}

int run_queue_worker(const connection_settings& connection, const work_settings& settings,
                     const inherited_signals& signals) {
  if (const int status = prepare_crash_options(connection); status != exit_status::ok) return status;
  if (!replace_standard_input()) return complain_about_input();
  return with_supervisor(settings.command, signals,
                         [&](supervisor* runner) { return work_loop(connection, settings, runner).run(); });
}

}  // namespace zkr::cli
