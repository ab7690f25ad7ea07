#include "cli/queue/work_loop.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/acl_check.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/command_loop.hpp"
#include "cli/status/job_status.hpp"
#include "cli/status/queue_status.hpp"
#include "recipes/work_queue/layout.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

using namespace std::chrono_literals;

class work_loop final : public command_loop {
 public:
  work_loop(const connection_settings& connection, const work_settings& settings, const inherited_signals& signals)
      : command_loop(connection, {.command = {settings.command, signals, command_kind::fed},
                                  .is_script_step = settings.until_empty || settings.most_tasks,
                                  .records_success = true,
                                  .awaited = "a task of " + printable(settings.queue.path)}),
        settings_(settings) {}

 private:
  /// How often --until-empty checks whether other workers have finished the remaining tasks.
  static constexpr duration empty_poll = 200ms;
  static constexpr duration backlog_poll = 1s;  ///< The interval of that check while tasks are ready.
  /// After this many checks for an empty queue, the worker cancels its take() and calls try_take() once, for two reasons.
  /// try_take() cleans up the queue if the worker that should do so has stalled. And try_take() reports a full quota, on which
  /// take() would keep waiting.
  static constexpr int polls_per_try = 10;

  /// The state of a pending take() with --until-empty.
  struct polled_take {
    std::stop_source cancel;
    int polls = 0;
    bool is_empty = false;
  };
  /// How long the background processes of a task may outlast its command, if --time-limit does not end them.
  static constexpr duration unlimited_task_wait = 1min;

  struct attempt {
    attempt(claimed_task claimed, const std::function<void()>& wake) : task(std::move(claimed)), lease(task, wake) {}
    claimed_task task;
    lease_watch lease;
    time_point limit = no_deadline;  ///< When the command gets SIGTERM because of --time-limit.
  };

  int begin() override {
    bool tries_first = false;
    // Fail if the queue does not exist, because a mistyped path would otherwise look like a queue whose work is done.
    if (settings_.until_empty) {
      const auto found = work_queue(client_, settings_.queue).status(request_wait());
      if (!found) return print_error(found.error());
      tries_first = found->ready == 0;
    }
    auto options = settings_.queue;
    if (const int status = prepare_queue(client_, connection_, options, request_wait()); status != exit_status::ok)
      return status;
    // Let the claim on the task last longer than --time-limit. The command gets SIGTERM at --time-limit, and needs time to
    // exit.
    if (auto& limit = options.task_time_limit) *limit += std::min(warn_before(), duration::max() - *limit);
    queue_.emplace(client_, std::move(options));
    tries_first ? try_next() : take_next();
    return exit_status::ok;
  }

  void take_next() {
    if (stopping_ || runs_ == settings_.most_tasks) {
      status_ = exit_status::ok;
      return;
    }
    auto wait = remaining_wait();
    // Even with --until-empty, call take(), which unlike try_take() shares transactions with other workers. on_polled()
    // cancels the call once the queue is empty.
    if (settings_.until_empty) {
      wait.stop = taking_.emplace(polled_take{}).cancel.get_token();
      look_again_at_ = boot_clock::now() + empty_poll;
    }
    queue_->async_take(on_loop([this](auto taken) { on_take_ended(std::move(taken)); }), wait);
  }

  void on_polled(const result<work_queue_status>& now) {
    if (!taking_) return;
    taking_->is_empty = now && now->stored <= now->dead;
    if (taking_->is_empty || !now || ++taking_->polls == polls_per_try) return (void)taking_->cancel.request_stop();
    look_again_at_ = boot_clock::now() + (now->ready == 0 ? empty_poll : backlog_poll);
  }

  void on_take_ended(result<claimed_task> taken) {
    const auto polled = std::exchange(taking_, std::nullopt);
    look_again_at_ = no_deadline;
    if (polled && !polled->is_empty && !stopping_ && !taken && taken.error().code() == errc::cancelled)
      return try_next();
    on_taken(std::move(taken));
  }

  void try_next() {
    queue_->async_try_take(on_loop([this](auto taken) { on_tried(std::move(taken)); }), remaining_wait());
  }

  void on_tried(result<maybe<claimed_task>> taken) {
    if (!taken.has_value()) return on_taken(std::move(taken).error());
    if (*taken) return on_taken(std::move(**taken));
    queue_->async_status(on_loop([this](const auto& now) { exit_if_empty(now); }), remaining_wait());
  }

  void exit_if_empty(const result<work_queue_status>& now) {
    if (!now) {
      status_ = report_not_acquired(now.error());
    } else if (now->stored <= now->dead) {
      status_ = exit_status::ok;
    } else {
      take_next();
    }
  }

  void on_taken(result<claimed_task> taken) {
    if (!taken) {
      status_ = report_not_acquired(taken.error());
      return;
    }
    const auto& task = attempt_.emplace(*std::move(taken), waker()).task;
    if (stopping_ || !task.held()) {
      release();
      return take_next();
    }
    if (const auto input = set_command_input(task.data()); !input) return fail(print_error(input.error()));
    if (const auto limit = settings_.queue.task_time_limit) attempt_->limit = deadline_after(boot_clock::now(), *limit);
    start(*command_, {.environment = {{"ZKR_FENCING_TOKEN", fmt::to_string(task.fencing_token())},
                                      {"ZKR_PATH", settings_.queue.path},
                                      {"ZKR_NODE", task.path()},
                                      {"ZKR_ID", settings_.queue.id},
                                      {"ZKR_TASK_ID", fmt::to_string(task.id())},
                                      {"ZKR_TASK_ATTEMPT", fmt::to_string(task.attempt())}},
                      .resource = "the claim on a task of " + printable(settings_.queue.path),
                      .lease = &attempt_->lease,
                      .work_wait = settings_.queue.task_time_limit ? duration::max() : unlimited_task_wait,
                      .on_end = [this](const command_end& end) { on_command_end(end); }});
  }

  time_point poll_state() override {
    const auto now = boot_clock::now();
    if (taking_ && stopping_) taking_->cancel.request_stop();
    if (now >= look_again_at_) {
      look_again_at_ = no_deadline;
      queue_->async_status(on_loop([this](const auto& found) { on_polled(found); }), remaining_wait());
    }
    if (!command_runs()) return look_again_at_;
    if (now < attempt_->limit) return attempt_->limit;
    command_->terminate(std::nullopt);
    return no_deadline;
  }

  void on_command_end(const command_end& end) {
    storing_.emplace();
    // A termination shortly before --time-limit counts as a timeout too. The claim on the task has its own time limit, which
    // started a little before the command did. That limit can therefore terminate the command slightly early.
    if (end.terminated && boot_clock::now() + warn_before() / 2 >= attempt_->limit) {
      give_up("the task exceeded its time limit", after_failure::retry);
    } else if (end.terminated) {
      give_up("the worker's lease was lost or was about to be lost", after_failure::put_back);
    } else if (stopping_) {  // a command that traps the signal may exit with 0 although it has not finished
      give_up("the worker was stopped", after_failure::put_back);
    } else if (const auto fault = find_host_fault(end)) {
      give_up(fault->reason, after_failure::put_back);
      fail(fault->status);
    } else if (end.cut_off && end.status == exit_status::signalled + SIGTERM) {
      give_up("the command left processes that had to be terminated", after_failure::retry);
    } else if (end.status != 0) {
      give_up(fmt::format("the command exited with status {}", end.status),
              end.status == settings_.reject_status ? after_failure::dead_letter : after_failure::retry);
    } else {
      // Without --timeout, async_finish() gets no time limit. It still ends when the session does.
      attempt_->task.async_finish(
          {}, on_loop([this](const auto& stored) { on_finished(stored); }),
          {.timeout = std::max(connection_.timeout.value_or(duration::max()), release_timeout)});
    }
  }

  void on_finished(const result<void>& stored) {
    if (!stored) {
      print_message("task {} succeeded, but may run again: {}", attempt_->task.id(),
                    printable(stored.error().message()));
    }
    // Stop the worker if the ACL forbids it to store results, because the result of the next task would be lost too.
    if (!stored && stored.error().code() == errc::no_auth) fail(exit_status::failure);
    end_attempt();
  }

  void give_up(const std::string& reason, after_failure next) {
    auto done = on_loop([this, reason, next](const auto& stored) { on_given_up(reason, next, stored); });
    attempt_->task.async_fail(reason, next, std::move(done),
                              {.timeout = release_timeout, .stop = storing_->get_token()});
  }

  void on_given_up(const std::string& reason, after_failure next, const result<void>& stored) {
    const auto& task = attempt_->task;
    const bool is_last = next == after_failure::dead_letter || task.attempt() >= settings_.queue.max_attempts;
    const bool is_denied = !stored && storing_->stop_requested();
    print_message(
        "task {}, attempt {}: {}; {}", task.id(), task.attempt(), reason,
        is_denied ? "this worker lacks the permission to store that result, so it exits and leaves the task to others"
        : !stored ? "the server has not confirmed that result, so the attempt may count as failed"
        : next == after_failure::put_back ? "the attempt does not count"
        : is_last                         ? "it becomes a dead letter, see zkr queue status"
                                          : "it will be retried");
    if (is_denied) fail(exit_status::failure);
    end_attempt();
  }

  void end_attempt() {
    storing_.reset();
    attempt_.reset();
    ++runs_;
    new_deadline();
    take_next();
  }

  void on_background_error(const error& problem) override {
    // Do not print that this worker's own task has become a dead letter, because on_given_up() prints that.
    const bool is_own_dead_letter = storing_ && problem.code() == errc::cancelled &&
                                    problem.detail().starts_with(fmt::format("task {} ", attempt_->task.id()));
    if (!is_own_dead_letter) command_loop::on_background_error(problem);
    if (storing_ && problem.code() == errc::no_auth) storing_->request_stop();  // the library would retry for ever
  }

  bool release() override {
    if (!attempt_ || storing_) return false;
    (void)attempt_->task.fail({}, after_failure::put_back, {.timeout = release_timeout});
    attempt_.reset();
    return true;
  }

  [[nodiscard]] int report_not_acquired(const error& why) const {
    if (why.code() == errc::cancelled) return exit_status::ok;
    if (why.code() != errc::timed_out) return print_error(why);
    return exit_with(exit_status::not_elected, "timed out after {} waiting for a task of {}",
                     format_duration(connection_.timeout.value_or(0s)), printable(settings_.queue.path));
  }

  const work_settings& settings_;
  std::optional<work_queue> queue_;
  std::optional<polled_take> taking_;
  std::optional<attempt> attempt_;
  std::optional<std::stop_source> storing_;  ///< Set while the result of `attempt_` is being stored.
  std::uint64_t runs_ = 0;
  time_point look_again_at_ = no_deadline;
};

/// Whether the parent of `path` is a queue, `path` is one of that queue's internal directories, and no queue is at `path` yet.
bool is_inside_queue(operations on, const std::string& path, const call_options& wait) {
  const std::string parent(parent_path(path));
  const recipes::tasks::layout outer(parent);
  const auto exists = [&](const std::string& one) { return on.exists(one, {}, wait).has_value(); };
  return std::ranges::count(outer.directories(), path) != 0 && exists(outer.taken) && exists(outer.tasks) &&
         !exists(recipes::tasks::layout(path).tasks);
}

}  // namespace

int prepare_queue(const client& with, const connection_settings& settings, work_queue_options& queue,
                  const call_options& wait) {
  if (belongs_to_job(with, queue.path, wait)) {
    return exit_with(exit_status::failure, "{} belongs to a scheduled job; give the queue another path",
                     printable(queue.path));
  }
  if (is_inside_queue(with, queue.path, wait)) {
    return exit_with(exit_status::failure, "{} is part of the work queue {}; give the queue another path",
                     printable(queue.path), printable(parent_path(queue.path)));
  }
  const auto directory = queue.acl.empty() ? recipes::tasks::layout(queue.path).tasks : queue.path;
  const int status = choose_acl(with, settings, queue.acl, {.directory = directory, .relied_on = {queue.path}}, wait);
  queue.parent_acl = queue.acl;
  return status;
}

int run_queue_worker(const connection_settings& connection, const work_settings& settings,
                     const inherited_signals& signals) {
  return work_loop(connection, settings, signals).run();
}

}  // namespace zkr::cli
