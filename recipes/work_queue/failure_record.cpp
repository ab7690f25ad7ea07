#include "recipes/work_queue/failure_record.hpp"

#include <algorithm>
#include <utility>

namespace zkr::recipes::tasks {
namespace {

constexpr duration probe_interval = std::chrono::seconds(1);
// For each consecutive failure, a worker waits this much longer for other workers to take a retry, before taking the retry
// itself. The worker with the fewest failures thus goes first.
constexpr duration timeout_per_failure = std::chrono::milliseconds(500);
constexpr std::int64_t most_counted_failures = 10;
/// A worker's wait for other workers starts anew if there was no retry to leave to them for at least this long.
constexpr duration shortest_break = std::chrono::seconds(1);
constexpr std::size_t most_remembered_tasks = 20'000;

}  // namespace

void failure_record::note_finish() {
  failures_ = 0;
  has_finished_ = true;
}

void failure_record::note_failure(const task_ref& task, time_point now) {
  ++failures_;
  failed_at_ = now;
  if (task.attempts == max_attempts_ - 1) next_is_last_.insert(task.id);
  if (next_is_last_.size() > most_remembered_tasks) next_is_last_.erase(next_is_last_.begin());
}

bool failure_record::is_for_others(const task_ref& retry) const {
  if (retry.attempts == 0) return false;
  const auto left = max_attempts_ - retry.attempts;
  if (left > 1) return failures_ >= left;
  return failures_ > 0 || !has_finished_ || next_is_last_.contains(retry.id);
}

bool failure_record::may_probe(const task_ref& retry, time_point now) const {
  return max_attempts_ - retry.attempts > 1 && now - probe_interval >= failed_at_;
}

bool failure_record::waits_for_others(const head& seen, const sighting& others, bool only_tries, time_point now) {
  const bool others_finish = std::exchange(tasks_gone_, others.tasks_gone) != others.tasks_gone && failures_ > 0;
  const bool had_break = none_since_ && now - *none_since_ >= shortest_break;
  if (others.others_hold_claims || others_finish || had_break) quiet_since_.reset();
  if (std::none_of(seen.retries.begin(), seen.retries.end(),
                   [this](const task_ref& one) { return is_for_others(one); })) {
    if (!none_since_) none_since_ = now;
    return false;
  }
  none_since_.reset();
  if (!quiet_since_) quiet_since_ = now;
  // A try_take() may be the only call that this worker ever makes. If the worker has never failed, that call therefore takes
  // the retry without first waiting for idle workers.
  const auto least = only_tries && failed_at_ == time_point::min() ? 0 : 1;
  const auto timeout = timeout_per_failure * std::clamp<std::int64_t>(failures_, least, most_counted_failures);
  return others.others_hold_claims || now - *quiet_since_ < timeout;
}

}  // namespace zkr::recipes::tasks
