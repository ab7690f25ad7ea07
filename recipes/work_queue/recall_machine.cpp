#include "recipes/work_queue/recall_machine.hpp"

#include <algorithm>
#include <utility>

#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Returns assigned tasks to the head if their worker does not accept them, for example because it is paused. The sweeper
/// cannot be relied on for this, because it may run in that same paused worker.
class recall_machine final : public task_machine {
 public:
  recall_machine(std::shared_ptr<const queue_setup> setup, std::string worker_path, std::int64_t session,
                 std::shared_ptr<open_assignments> open)
      : task_machine(std::move(setup)),
        worker_path_(std::move(worker_path)),
        session_(session),
        open_(std::move(open)) {}

 private:
  /// The time between two checks. The reads of a check share one request, so even a busy worker adds only one request per
  /// interval.
  static constexpr duration check_interval = std::chrono::seconds(1);

  void begin() override { session_id() == session_ ? allow_time() : end(); }
  void on_session_over() override { end(); }

  [[nodiscard]] std::string path_of(const claim_name& one) const { return at().taken + '/' + one.text(); }

  void allow_time() {
    overdue_.clear();
    open_->has_machine = !open_->all.empty();
    if (!open_->has_machine) return end();
    enter("allowing");
    after(check_interval, &recall_machine::check);
  }

  /// Checks whether the assigned tasks were accepted. A worker accepts its batch in one transaction, so the first task is enough.
  void check() {
    enter("checking");
    for (auto& all = open_->all; !all.empty() && all.front().made + check_interval / 2 <= now(); all.pop_front()) {
      ++unread_;
      const auto& tasks = all.front().tasks;
      ask(read_node{.path = path_of(tasks.front()), .is_small = true}, [this, tasks](settled<node> found) {
        if (found) overdue_.push_back(tasks);
        if (--unread_ == 0) recall();
      });
    }
    if (unread_ == 0) allow_time();
  }

  void recall() {
    if (overdue_.empty()) return allow_time();
    enter("recalling");
    ask(read_node{at().taken}, [this, read_on = connection()](settled<node> found) {
      if (!is_still_on(read_on)) return recall();
      const auto first = found ? head::parse(found->data) : std::nullopt;
      first ? write_head(*first, found->stat.version) : allow_time();
    });
  }

  /// Returns the tasks to the head, and deletes their assignment znodes. The assigned worker's transaction that accepts the
  /// tasks deletes the same znodes, so only one of the two transactions succeeds.
  void write_head(head longer, std::int32_t version) {
    transaction writes;
    writes.check(worker_path_);  // Fails in a recreated queue, whose znodes can have the same names and versions.
    std::ptrdiff_t entries = 0;
    for (const auto& tasks : overdue_) {
      if (entries != 0 && (writes.operations().size() + tasks.size()) * setup_->remove_bytes > most_shared_bytes) break;
      ++entries;
      for (const auto& one : tasks) {
        writes.remove(path_of(one));
        longer.retries.push_back(one.task);
      }
    }
    set_at(writes, at().taken, longer.text(), version);
    const auto on_written = [this, entries](settled<committed> results) {
      const auto is_missing = [&](const claim_name& one) { return path_of(one) == results.error().path(); };
      const auto is_accepted = [&](const auto& tasks) { return std::ranges::any_of(tasks, is_missing); };
      if (results) {
        overdue_.erase(overdue_.begin(), overdue_.begin() + entries);
      } else if (!results.is(errc::bad_version) && std::erase_if(overdue_, is_accepted) == 0) {
        overdue_.clear();  // The sweeper returns the tasks when their workers' sessions have ended.
      }
      recall();
    };
    send_write(commit{std::move(writes)}, late_copy::use_new_name(path_of(overdue_.front().front())), on_written,
               &recall_machine::recall);
  }

  const std::string worker_path_;
  const std::int64_t session_;
  const std::shared_ptr<open_assignments> open_;
  std::vector<std::vector<claim_name>> overdue_;  // Grouped by entry.
  std::size_t unread_ = 0;
};

}  // namespace

void start_recall(const std::shared_ptr<const queue_setup>& setup, std::string worker_path, std::int64_t session_id,
                  std::shared_ptr<open_assignments> open, std::stop_token stop) {
  run_machine(setup->client,
              std::make_unique<recall_machine>(setup, std::move(worker_path), session_id, std::move(open)),
              [](const result<void>&) {}, {.stop = std::move(stop)});
}

}  // namespace zkr::recipes::tasks
