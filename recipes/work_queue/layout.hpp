#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/transaction.hpp"

// The names and the data of a work queue's znodes. PROTOCOL.md describes them.
namespace zkr::recipes::tasks {

inline constexpr std::string_view recipe = "work_queue";
inline constexpr duration longest_delay = std::chrono::hours(7 * 24);
inline constexpr std::size_t longest_text = 1024;  ///< The longest worker ID or failure reason.

/// The directories of one queue.
struct layout {
  explicit layout(const std::string& root);

  [[nodiscard]] std::string task(std::int64_t id) const { return tasks + '/' + std::to_string(id); }
  [[nodiscard]] std::string dead_letter(std::int64_t id) const { return dead + '/' + std::to_string(id); }
  [[nodiscard]] std::string marker(const std::string& name) const { return producers + '/' + name; }
  /// Returns the directories that every queue has. The first four store the tasks and their states.
  [[nodiscard]] std::vector<std::string> directories() const {
    return {taken, tasks, later, dead, workers, idle, producers};
  }
  /// Returns the transaction that creates them.
  [[nodiscard]] transaction creation(std::size_t capacity, const acl_list& acl) const;

  std::string tasks, taken, later, dead, workers, idle, producers;
  std::string offers;  ///< The waiting list of producers. It is created when producers first compete.
};

/// The data of `tasks`.
struct tail {
  std::int64_t next = 1;  ///< The ID of the next task that is put.
  std::int64_t capacity = 0;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<tail> parse(std::string_view text);
};

/// A task, and how often it has been taken.
struct task_ref {
  std::int64_t id = 0;
  std::int32_t attempts = 0;

  friend bool operator==(const task_ref&, const task_ref&) = default;
};

/// The data of `taken`.
struct head {
  static constexpr std::size_t most_retries = 256;

  std::int64_t next = 1;               ///< The lowest ID that has never been taken.
  std::vector<task_ref> retries = {};  ///< Tasks whose delay has passed. They are taken first.

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<head> parse(std::string_view text);
};

/// The name of a child of `taken`. No name is used twice.
struct claim_name {
  task_ref task;
  std::string worker;        ///< The worker's key.
  std::uint64_t serial = 0;  ///< Counts the worker's transactions.

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<claim_name> parse(std::string_view text);
};

/// The name of a child of `later`.
struct delay_name {
  std::int64_t due_ms = 0;  ///< By the ZooKeeper leader's clock.
  task_ref task;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<delay_name> parse(std::string_view text);
};

/// Returns the worker's random key, with which the name of a child of `workers` or `idle` begins.
[[nodiscard]] inline std::string_view worker_key(std::string_view name) { return name.substr(0, name.find('-')); }
/// Sorts the children of `workers`, `idle` or `offers`. Any order is safe, so an exhausted sequence counter does no harm.
[[nodiscard]] std::vector<std::string> in_waiting_order(std::vector<std::string> names);
/// Returns the numbers in a text, and ignores the other characters. A parser that uses this function validates the text by
/// formatting the parsed value again and comparing the two.
[[nodiscard]] std::vector<std::int64_t> numbers_in(std::string_view text);
/// Parses a whole string as a number that is not negative.
[[nodiscard]] std::optional<std::int64_t> parse_number(std::string_view text);

/// Estimates the ZooKeeper leader's time from the `mtime` of a write, so that no client's wall clock matters.
struct leader_clock {
  std::int64_t sample_ms = 0;
  time_point sampled_at = time_point::min();

  [[nodiscard]] std::int64_t ms_at(time_point now) const {
    return sample_ms + (now - sampled_at) / std::chrono::milliseconds(1);
  }
};

/// Why an attempt ends without finishing its task.
struct failure {
  after_failure next = after_failure::retry;
  std::string reason;
  bool has_run = true;  ///< False for an unused assignment, which never becomes a dead letter.
};

/// Returns the delay after this many failed attempts.
[[nodiscard]] duration delay_after(std::int32_t attempts, const work_queue_options& options);
/// Returns true if a task has failed before, and has one attempt left.
[[nodiscard]] inline bool needs_last_attempt(const task_ref& retry, const work_queue_options& options) {
  return retry.attempts != 0 && retry.attempts + 1 >= options.max_attempts;
}
/// Returns true if the task becomes a dead letter. `task.attempts` includes the attempt that has ended.
[[nodiscard]] bool is_final(const task_ref& task, const failure& why, const work_queue_options& options);
/// Returns the operation that creates the znode in `later` or `dead` that replaces a failed claim.
[[nodiscard]] transaction::create_op create_after_failure(const layout& at, const work_queue_options& options,
                                                          task_ref task, const failure& why, std::int64_t now_ms);
/// Adds the writes that replace a claim by a delayed task or a dead letter. The first one deletes the claim.
void add_failure(transaction& writes, const layout& at, const work_queue_options& options, const claim_name& claim,
                 const failure& why, std::int64_t now_ms);
/// Fills in the attempts and the reason from the data of a child of `dead`.
void parse_dead_letter(std::string_view text, zkr::dead_letter& into);

}  // namespace zkr::recipes::tasks
