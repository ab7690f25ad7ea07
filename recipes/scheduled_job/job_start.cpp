#include "recipes/scheduled_job/job_start.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "recipes/common/queue/acquisitions.hpp"
#include "recipes/scheduled_job/job_machines.hpp"
#include "recipes/scheduled_job/job_plan.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/timer.hpp"
#include "zkrecipes/turn.hpp"

namespace zkr::recipes {
namespace {

/// A waiting host reads its wall clock again after this time, because the clock may have been set.
constexpr duration longest_job_sleep = std::chrono::minutes(15);
/// Keeps a history of 100 entries far below the limit of a znode's size.
constexpr std::size_t longest_job_id = 1024;
/// The attempts are counted in the history, so they have to fit into it.
constexpr std::int32_t most_job_attempts = 50;

std::optional<error> why_no_job(const scheduled_job_options& options, job_wait how) {
  if (auto valid = check_path(options.path); !valid) return std::move(valid).error();
  const auto invalid = [&](std::string why) {
    return error(errc::invalid_argument, "scheduled_job", options.path, std::move(why));
  };
  if (options.path == "/") return invalid("path: the root cannot be a job; name a znode below it");
  if (options.schedule.text().empty()) return invalid("schedule: is empty; use job_schedule::cron() or every()");
  if (how == job_wait::for_firing && options.schedule.approximate_period()) {
    return invalid("schedule: once_per() has no instants to wait for; use every(), or call start_due()");
  }
  if (options.id.size() > longest_job_id) {
    return invalid(fmt::format("id: must have at most {} bytes, not {}", longest_job_id, options.id.size()));
  }
  if (options.max_attempts < 0 || options.max_attempts > most_job_attempts) {
    return invalid(
        fmt::format("max_attempts: must be between 0 and {}, not {}", most_job_attempts, options.max_attempts));
  }
  const auto zero = duration::zero();
  if (options.retry_delay < zero) return invalid("retry_delay: must not be negative");
  if (options.start_within <= zero) return invalid("start_within: must be positive");
  if (options.run_limit && *options.run_limit <= zero) return invalid("run_limit: must be positive or unset");
  if (options.max_clock_skew && *options.max_clock_skew <= zero) {
    return invalid("max_clock_skew: must be positive or unset");
  }
  return std::nullopt;
}

/// One call of start_job(): lock, plan, and either hand out the run or unlock and sleep. One step is pending at a time,
/// and its handler keeps this object alive.
class job_starter : public std::enable_shared_from_this<job_starter> {
 public:
  job_starter(operations client, scheduled_job_options options, job_wait how, handler<std::optional<job_run>> done,
              const call_options& wait, std::vector<std::string> patterns)
      : client_(std::move(client)),
        options_(std::move(options)),
        patterns_(std::move(patterns)),
        how_(how),
        done_(std::move(done)),
        stop_(wait.stop),
        deadline_(wait.timeout ? deadline_after(clock_now(client_), *wait.timeout) : no_deadline),
        called_(host_now()) {}

  void lock() {
    start_mutex(
        client_,
        {.path = options_.path,
         .id = options_.id,
         .acl = options_.acl,
         .parent_acl = options_.parent_acl,
         .extra_lock_patterns = patterns_},
        how_ == job_wait::for_nothing ? queue_patience::once : queue_patience::wait,
        [self = shared_from_this()](result<maybe_lock> got) { self->on_lock(std::move(got)); }, remaining());
  }

 private:
  [[nodiscard]] job_time host_now() const { return options_.clock ? options_.clock() : wall_clock_now(client_); }

  [[nodiscard]] call_options remaining() const {
    return {.timeout = deadline_ == no_deadline ? time_limit() : deadline_ - clock_now(client_), .stop = stop_};
  }

  void on_lock(result<maybe_lock> got) {
    if (!got.has_value()) return done_(std::move(got).error());
    auto& held = *got;
    if (!held) return done_(error(errc::cancelled, "scheduled_job", options_.path, "the job's lock is taken"));
    if (client_.session().state == session_state::closed) {  // It is closing, so the run would be interrupted.
      return done_(error(errc::closed, "scheduled_job", options_.path));
    }
    lock_ = *std::move(held);
    fence_ = {};
    fence_.only_while(lock_);
    const auto self = shared_from_this();
    const auto read_clock = [self] {
      return [self, asked = self->host_now()](job_time server) { self->on_clock(asked, server); };
    };
    job_update_machine::settings update{
        .path = options_.path,
        .fence = fence_,
        .acl = options_.acl,
        .read_clock = read_clock,
        .change = [self](job_history history) { return self->plan(std::move(history)); }};
    run_machine(client_, std::make_unique<job_update_machine>(std::move(update)),
                handler<void>([self](const result<void>& stored) { self->on_stored(stored); }), remaining());
  }

  /// The server read its clock between `asked` and now, so only a difference beyond that interval is certain.
  void on_clock(job_time asked, job_time server) {
    const auto answered = host_now();
    server_ahead_ = server - answered;
    const auto skew = std::max(asked - server, server - answered);
    const bool followed = follows_server_;
    follows_server_ =
        options_.max_clock_skew && skew > std::chrono::ceil<std::chrono::milliseconds>(*options_.max_clock_skew);
    if (!follows_server_ || followed) return;
    warn(
        fmt::format("this host's clock shows {} and the server's shows {}, so the job follows the server's; check both",
                    job_time_text(answered), job_time_text(server)));
  }

  [[nodiscard]] std::chrono::milliseconds correction() const {
    return follows_server_ ? server_ahead_ : std::chrono::milliseconds::zero();
  }

  job_history plan(job_history history) {
    const auto host = host_now();
    planned_at_ = host + correction();
    plan_ = plan_job(std::move(history), options_,
                     {.now = planned_at_,
                      .server_now = host + server_ahead_,
                      .called = called_ + correction(),
                      .fencing_token = lock_.fencing_token(),
                      .stays = how_ == job_wait::for_firing});
    return plan_.history;
  }

  void on_stored(const result<void>& stored) {
    held_lock held = std::move(lock_);
    if (stored) {
      for (auto& one : plan_.warnings) warn(std::move(one));
      if (plan_.attempt > 0 && held.held()) return hand_out(std::move(held));
    }
    (void)held.release();
    if (!stored && stored.error().code() != errc::ownership_lost) return done_(stored.error());
    if (!stored || plan_.attempt > 0) return lock();
    how_ == job_wait::for_firing ? sleep() : done_(std::optional<job_run>());
  }

  void hand_out(held_lock held) {
    const auto now = clock_now(client_);
    auto run = std::make_shared<started_run>(
        started_run{.client = client_,
                    .path = options_.path,
                    .fence = fence_,
                    .acl = options_.acl,
                    .record = plan_.history.records.front(),
                    .attempt = plan_.attempt,
                    .began = now,
                    .limit = options_.run_limit ? deadline_after(now, *options_.run_limit) : no_deadline});
    // The lock stays held after the limit, because the work may still be going on.
    auto term = make_term(std::move(held), {.timeout = options_.run_limit}, std::nullopt, {});
    done_(std::optional(job_run(std::move(term), std::move(run))));
  }

  void sleep() {
    const auto latest = planned_at_ + std::chrono::years(100);
    wake_ = std::min(options_.schedule.next_after(planned_at_).value_or(latest), plan_.retry_at.value_or(latest));
    sleep_until(deadline_after(clock_now(client_), saturated(wake_ - (host_now() + correction()))));
  }

  /// Sleeps until the monotonic clock shows `until` or the wall clock shows `wake_`, whichever comes first.
  void sleep_until(time_point until) {
    const auto left = std::min(until - clock_now(client_), saturated(wake_ - (host_now() + correction())));
    auto then = [self = shared_from_this(), until, is_last = left <= longest_job_sleep](const result<void>& slept) {
      if (!slept) return self->done_(error(slept.error().code(), "scheduled_job", self->options_.path));
      is_last ? self->lock() : self->sleep_until(until);
    };
    zkr::detail::start_wait(client_, std::clamp<duration>(left, std::chrono::milliseconds(1), longest_job_sleep),
                            std::move(then), remaining());
  }

  void warn(std::string text) const {
    report_problem(client_, error(errc::data_inconsistency, "scheduled_job", options_.path, std::move(text)));
  }

  const operations client_;
  const std::shared_ptr<void> reading_ = keep_reading(client_);  // or the lock would come late after a sleep
  const scheduled_job_options options_;
  const std::vector<std::string> patterns_;
  const job_wait how_;
  handler<std::optional<job_run>> done_;
  const std::stop_token stop_;
  const time_point deadline_;
  const job_time called_;
  held_lock lock_;
  transaction fence_;
  std::chrono::milliseconds server_ahead_ = {};
  bool follows_server_ = false;
  job_time planned_at_ = {};
  job_time wake_ = {};
  job_plan plan_;
};

}  // namespace

void start_job(const operations& client, scheduled_job_options options, job_wait how,
               handler<std::optional<job_run>> done, const call_options& wait,
               std::vector<std::string> extra_lock_patterns) {
  if (auto why = why_no_job(options, how)) return done(*std::move(why));
  std::make_shared<job_starter>(client, std::move(options), how, std::move(done), wait, std::move(extra_lock_patterns))
      ->lock();
}

}  // namespace zkr::recipes
