#include "recipes/work_queue/inspection.hpp"

#include <algorithm>

#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes::tasks {
namespace {

/// A machine that only reads, and fills in a value.
template <typename Value>
class reading_machine : public task_machine {
 public:
  explicit reading_machine(std::shared_ptr<const queue_setup> setup) : task_machine(std::move(setup)) {}

  static void run(std::unique_ptr<reading_machine> reads, handler<Value> done, call_options wait) {
    const auto client = reads->setup_->client;
    auto* const value = &reads->value_;  // the driver owns the machine for as long as it can call `make`
    run_machine(client, std::move(reads), std::move(done), with_default_timeout(std::move(wait)),
                [value](const verdict&) { return std::move(*value); });
  }

 protected:
  void fail_read(const error& why) {
    if (why.code() != errc::no_node) return fail(why);
    fail(own_error(errc::no_node,
                   "there is no work queue at this path, or the queue has lost its znode " + why.path() +
                       "; the first put or take creates a new queue, and zkr doctor examines a damaged one"));
  }

  Value value_;
};

class status_machine final : public reading_machine<work_queue_status> {
 public:
  using reading_machine::reading_machine;

 private:
  void begin() override {
    enter("reading");
    unread_ = 0;
    count(at().taken, value_.running, &head_);  // Read the head first, so that it cannot be ahead of the tail.
    count(at().tasks, value_.stored, &tail_);
    count(at().later, value_.delayed);
    count(at().dead, value_.dead);
    count(at().workers, value_.workers);
    count(at().idle, value_.idle_workers);
  }

  void count(const std::string& directory, std::size_t& children, std::string* data = nullptr) {
    ++unread_;
    ask(read_node{directory}, [this, &children, data](settled<node> found) {
      if (!found) return fail_read(found.error());
      children = static_cast<std::size_t>(found->stat.num_children);
      if (data != nullptr) *data = found->data;
      if (--unread_ == 0) sum_up();
    });
  }

  void sum_up() {
    const auto first = head::parse(head_);
    const auto last = tail::parse(tail_);
    if (!first || !last) return fail(damaged(first ? at().tasks : at().taken));
    if (first->next > last->next) return fail(damaged(at().tasks));
    value_.ready = static_cast<std::size_t>(last->next - first->next) + first->retries.size();
    value_.capacity = static_cast<std::size_t>(last->capacity);
    value_.total_put = last->next - 1;
    succeed();
  }

  std::string head_;
  std::string tail_;
  std::size_t unread_ = 0;
};

class dead_letters_machine final : public reading_machine<std::vector<dead_letter>> {
 public:
  dead_letters_machine(std::shared_ptr<const queue_setup> setup, std::size_t most)
      : reading_machine(std::move(setup)), most_(most) {}

 private:
  static constexpr std::size_t most_at_once = 256;

  void begin() override {
    enter("reading");
    ask(list_children{at().dead}, [this](settled<child_list> found) {
      if (!found) return fail_read(found.error());
      value_.clear();
      for (const auto& name : found->names) {
        if (const auto id = parse_number(name)) value_.emplace_back().id = *id;
      }
      std::sort(value_.begin(), value_.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
      value_.resize(std::min(value_.size(), most_));
      read_from(0);
    });
  }

  void read_from(std::size_t first) {
    if (first == value_.size()) {
      std::erase_if(value_, [](const dead_letter& one) { return one.id == 0; });
      return succeed();
    }
    const auto end = std::min(first + most_at_once, value_.size());
    unread_ = 2 * (end - first);
    for (auto i = first; i < end; ++i) {
      for (const bool is_task : {false, true}) {
        const auto id = value_[i].id;
        ask(read_node{is_task ? at().task(id) : at().dead_letter(id)}, [this, i, end, is_task](settled<node> found) {
          if (!found && !found.is(errc::no_node) && !found.is(errc::no_auth)) return fail(found.error());
          if (found.is(errc::no_auth)) value_[i].readable = false;
          if (found.is(errc::no_node) && !is_task) value_[i].id = 0;  // it was retried or discarded meanwhile
          if (found && is_task) value_[i].data = found->data;
          if (found && !is_task) parse_dead_letter(found->data, value_[i]);
          if (--unread_ == 0) read_from(end);
        });
      }
    }
  }

  const std::size_t most_;
  std::size_t unread_ = 0;
};

/// Removes the dead letter `id`, and in the same transaction the further dead letters in `followers`. If the server rejects
/// one of the further removals, only those before it are sent again.
class dead_letter_removal final : public task_machine {
 public:
  dead_letter_removal(std::shared_ptr<const queue_setup> setup, std::int64_t id, dead_letter_fate fate,
                      std::span<const std::int64_t> followers = {})
      : task_machine(std::move(setup)), id_(id), fate_(fate), followers_(followers.begin(), followers.end()) {}

  /// The number of dead letters that a successful machine has removed.
  [[nodiscard]] std::size_t count() const { return 1 + followers_.size(); }

 private:
  /// Reads the dead letter's czxid before each attempt to remove it. After a lost reply, the task may already have been
  /// requeued and have failed again. The new dead letter then has the same name but another czxid, and must not be removed.
  void begin() override {
    if (delayed_) return end_delay(*delayed_);
    enter("reading");
    fence_off();
    if (!followers_.empty() && !czxid_) {
      ask_behind(check_exists{at().dead}, [this](settled<stat_t> directory) {
        if (directory) newest_czxid_ = directory->pzxid;
      });
    }
    ask_behind(check_exists{at().dead_letter(id_)}, [this](settled<stat_t> found) {
      if (!found && !found.is(errc::no_node)) return fail(found.error());
      if (!found && !czxid_ && fate_ == dead_letter_fate::retry) return find_delayed();
      if (!found || found->czxid != czxid_.value_or(found->czxid)) return on_gone();
      czxid_ = found->czxid;
      remove();
    });
  }

  void find_delayed() {
    followers_.clear();
    ask(list_children{at().later}, [this](settled<child_list> delayed) {
      if (!delayed) return delayed.is(errc::no_node) ? on_gone() : fail(delayed.error());
      for (const auto& name : delayed->names) {
        const auto task = delay_name::parse(name);
        if (task && task->task.id == id_ && task->due_ms != 0) return end_delay(*task);
      }
      on_gone();
    });
  }

  /// Makes a delayed task due now. It also succeeds if another client has already deleted the task's znode in `later`.
  void end_delay(delay_name delayed) {
    enter("writing");
    delayed_ = delayed;
    transaction writes;
    const auto delay = at().later + '/' + delayed.text();
    writes.remove(delay);
    writes.create(at().later + '/' + delay_name{0, delayed.task}.text(), {}, mode(create_mode::persistent));
    may_have_written();
    send_write(commit{std::move(writes)}, late_copy::use_new_name(delay), [this](settled<committed> results) {
      results || results.is(errc::no_node) ? succeed() : fail(results.error());
    });
  }

  void remove() {
    enter("writing");
    transaction writes;
    for (const auto id : all_ids()) {
      writes.remove(at().dead_letter(id));
      if (fate_ == dead_letter_fate::retry) {
        writes.create(at().later + '/' + delay_name{0, {id, 0}}.text(), {}, mode(create_mode::persistent));
      } else if (has_task_) {
        writes.remove(at().task(id));
      }
    }
    send_removal(std::move(writes), [this](settled<committed> results) {
      results.is(errc::quota_exceeded) ? move_to_head() : on_written(results);
    });
  }

  /// Adds the task to the retries in the head znode. This is the fallback if a quota forbids creating a znode in `later`.
  void move_to_head() {
    ask(read_node{at().taken}, [this, read_on = connection()](settled<node> found) {
      if (!found) return fail(found.error());
      if (!is_still_on(read_on)) return begin();
      auto longer = head::parse(found->data);
      if (!longer) return fail(damaged(at().taken));
      transaction writes;
      for (const auto id : all_ids()) {
        longer->retries.push_back({id, 0});
        writes.remove(at().dead_letter(id));
      }
      set_at(writes, at().taken, longer->text(), found->stat.version);
      send_removal(std::move(writes), [this](settled<committed> results) {
        results.is(errc::bad_version) ? begin() : on_written(results);
      });
    });
  }

  void send_removal(transaction writes, on_answer<commit> then) {
    may_have_written();
    const auto rule = late_copy::accepted("An operator has no guard, so it can hit the task's next dead letter.");
    send_write(commit{std::move(writes)}, rule, std::move(then), [this] {
      in_doubt_ = true;
      begin();
    });
  }
  void on_session_over() override { in_doubt_ = czxid_.has_value(); }

  /// Called if the dead letter `id_` is gone. After a lost reply, our transaction may have removed it. But if a dead letter
  /// of `followers_` still exists, the transaction was not applied, and another client has removed `id_`.
  void on_gone() {
    if (!in_doubt_ || followers_.empty()) return conclude_gone();
    unread_ = followers_.size();
    for (const auto id : followers_) {
      ask(check_exists{at().dead_letter(id)}, [this](settled<stat_t> found) {
        if (!found && !found.is(errc::no_node)) return fail(interruption(found.error().code()));
        if (found && found->czxid <= newest_czxid_) in_doubt_ = false;
        if (--unread_ == 0) conclude_gone();
      });
    }
  }

  void conclude_gone() {
    auto why = own_error(errc::no_node, "task " + std::to_string(id_) + " is not a dead letter of this queue");
    if (!in_doubt_) return fail(std::move(why));
    // The dead letter is gone after a lost reply. Another client may have discarded it while we retried it, or the reverse.
    // The task's znode shows which happened: a retry keeps that znode, and a discard deletes it. If we retried and the znode
    // is gone, the outcome is unknown, because a worker may already have finished the task.
    ask(check_exists{at().task(id_)}, [this, why](settled<stat_t> task) {
      if (!task && !task.is(errc::no_node)) return fail(interruption(task.error().code()));
      const bool retries = fate_ == dead_letter_fate::retry;
      if (retries == static_cast<bool>(task)) return succeed();
      fail(retries ? interruption(errc::no_node, why.detail()) : why);
    });
  }

  void on_written(settled<committed> results) {
    if (results) return succeed();
    const auto rejected = results.error().failed_operation();
    if (results.is(errc::no_node) && rejected == 0U) return on_gone();
    if (!followers_.empty()) {
      // Shorten the batch to dead letters before the rejected operation. Each dead letter has at most two operations.
      followers_.resize(std::clamp<std::size_t>(rejected.value_or(0) / 2, 1, followers_.size()) - 1);
      return begin();
    }
    if (!results.is(errc::no_node)) return fail(results.error());
    if (fate_ == dead_letter_fate::retry) return fail(damaged(at().later));
    has_task_ = false;  // an operator has deleted it
    begin();
  }

  [[nodiscard]] std::vector<std::int64_t> all_ids() const {
    auto ids = followers_;
    ids.insert(ids.begin(), id_);
    return ids;
  }

  const std::int64_t id_;
  const dead_letter_fate fate_;
  std::vector<std::int64_t> followers_;
  std::int64_t newest_czxid_ = INT64_MAX;  // A dead letter with a higher czxid comes from a later failure.
  std::size_t unread_ = 0;
  std::optional<std::int64_t> czxid_;  // The czxid of the dead letter `id_`.
  std::optional<delay_name> delayed_;  // Set if `id_` is a delayed task instead.
  bool has_task_ = true;
  bool in_doubt_ = false;
};

}  // namespace

void start_status(const std::shared_ptr<const queue_setup>& setup, handler<work_queue_status> done, call_options wait) {
  status_machine::run(std::make_unique<status_machine>(setup), std::move(done), std::move(wait));
}

void start_dead_letters(const std::shared_ptr<const queue_setup>& setup, std::size_t most,
                        handler<std::vector<dead_letter>> done, call_options wait) {
  dead_letters_machine::run(std::make_unique<dead_letters_machine>(setup, most), std::move(done), std::move(wait));
}

void start_removal(const std::shared_ptr<const queue_setup>& setup, std::int64_t id, dead_letter_fate fate,
                   handler<void> done, call_options wait) {
  run_machine(setup->client, std::make_unique<dead_letter_removal>(setup, id, fate), std::move(done),
              with_default_timeout(std::move(wait)));
}

void start_removals(const std::shared_ptr<const queue_setup>& setup, std::span<const std::int64_t> ids,
                    dead_letter_fate fate, handler<std::size_t> done, call_options wait) {
  const auto count = std::min(ids.size(), most_sharing(setup->remove_bytes + setup->create_bytes, 256));
  auto removal = std::make_unique<dead_letter_removal>(setup, ids.front(), fate, ids.subspan(1, count - 1));
  const auto* const running = removal.get();  // the driver owns the machine for as long as it can call `make`
  run_machine(setup->client, std::move(removal), std::move(done), with_default_timeout(std::move(wait)),
              [running](const verdict&) { return running->count(); });
}

}  // namespace zkr::recipes::tasks
