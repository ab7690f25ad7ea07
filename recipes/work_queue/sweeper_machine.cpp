#include "recipes/work_queue/sweeper_machine.hpp"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>
#include <utility>

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Recovers the claims of dead workers, and makes delayed tasks ready. All writes are conditional, so two sweepers do no harm.
class sweeper_machine final : public task_machine {
 public:
  sweeper_machine(std::shared_ptr<const queue_setup> setup, std::string worker_path, std::int64_t session,
                  std::shared_ptr<sweeper_memory> memory, bool once)
      : task_machine(std::move(setup)),
        worker_path_(std::move(worker_path)),
        session_(session),
        once_(once),
        memory_(std::move(memory)) {}

 private:
  static constexpr std::size_t most_orphans_at_once = 100;
  static constexpr duration clock_lifetime = std::chrono::seconds(1);
  /// A due time may be off by `slack_ms`. A clock that is off by `reported_ms` or more is reported as wrong.
  static constexpr std::int64_t slack_ms = 1'000;
  static constexpr std::int64_t reported_ms = 10'000;
  // The pause between two listings of `later` grows with their size, which bounds their share of the server's work.
  static constexpr duration listing_pause = std::chrono::milliseconds(10);
  static constexpr duration listing_pause_per_task = std::chrono::microseconds(50);

  struct delayed_task {
    delay_name name;
    time_point due;
  };

  void begin() override {
    if (session_id() != session_) return end();
    enter("standing_by");
    busy_ = watches_workers_ = watches_later_ = cooling_ = head_is_full_ = false;
    workers_changed_ = later_changed_ = true;
    orphans_.clear();
    delayed_.clear();
    if (once_) {
      watches_workers_ = watches_later_ = true;  // so that no watches are set
      go_on("sweeping");
      return next_step();
    }
    await_first();
  }
  void on_session_over() override { end(); }
  /// Starts again, because the server may have been restored from a backup, which no watch reports.
  void on_reconnected() override { begin(); }

  /// Waits until this worker is the oldest one, and watches only its predecessor meanwhile.
  void await_first() {
    ask(list_children{at().workers}, [this](settled<child_list> workers) {
      if (!workers) return restart(workers.error());
      const auto names = in_waiting_order(workers->names);
      const auto own = std::find(names.begin(), names.end(), node_name(worker_path_));
      if (own == names.end()) return end();
      if (own == names.begin()) {
        go_on("sweeping");
        return next_step();
      }
      const auto on_read = [this](settled<node> found) {
        if (!found) found.is(errc::no_node) ? await_first() : restart(found.error());
      };
      ask(read_node{join_path(at().workers, *std::prev(own)), true}, on_read, &sweeper_machine::await_first);
    });
  }

  void restart(const error& why) {
    if (why.code() == errc::no_node && why.path() != at().later && why.path() != at().taken) return end();
    if (!std::exchange(reported_, true)) report(why);
    if (once_) return fail(why);
    enter("pausing");
    after(pause_after_rejection, &sweeper_machine::begin);
  }

  void step_done() {
    busy_ = false;
    next_step();
  }

  void next_step() {
    if (busy_) return;
    const bool lists_later = later_changed_ && !cooling_;
    const bool promotes = !delayed_.empty() && !head_is_full_;
    if (orphans_.empty() && !workers_changed_ && !lists_later && !promotes) return once_ ? succeed() : void();
    busy_ = true;
    if (orphans_.empty() && workers_changed_) return find_orphans();
    if (orphans_.empty() && lists_later) return list_delayed();
    if (!orphans_.empty()) return has_old_clock() ? read_clock([this] { release_orphans(); }) : release_orphans();
    if (delayed_.front().due <= now()) return promote(false);
    if (once_) return succeed();
    busy_ = false;
    stop(alarm_);
    alarm_ = after(delayed_.front().due - now(), &sweeper_machine::next_step);
  }

  [[nodiscard]] std::int64_t leader_ms() const { return memory_->clock.ms_at(now()); }
  [[nodiscard]] bool has_old_clock() const { return now() - clock_lifetime >= memory_->clock.sampled_at; }
  void read_clock(const std::function<void()>& then) {
    const auto rule = late_copy::accepted("It rewrites the unchanged data of the worker's own znode.");
    send_write(set_data{worker_path_, options().id}, rule, [this, then](settled<stat_t> written) {
      if (!written) return restart(written.error());
      memory_->clock = {written->mtime, now()};
      then();
    });
  }

  // ---- the claims of dead workers ----

  /// Finds the claims of dead workers. The watch on `workers` is set first, so that no death goes unnoticed. The claims are
  /// listed before the workers. If a claim's worker is missing from the list of workers, it is therefore dead, not new.
  void find_orphans() {
    workers_changed_ = false;
    if (!std::exchange(watches_workers_, true)) {
      const auto on_listed = [this](settled<child_list> workers) {
        workers ? find_orphans() : restart(workers.error());
      };
      return ask(list_children{at().workers, true}, on_listed, [this] {
        watches_workers_ = false;
        workers_changed_ = true;
        next_step();
      });
    }
    ask(list_children{at().taken}, [this](settled<child_list> claims) {
      if (!claims) return restart(claims.error());
      for (const auto& name : claims->names) {
        if (auto claim = claim_name::parse(name)) orphans_.push_back(*std::move(claim));
      }
      if (orphans_.empty()) return step_done();
      ask(list_children{at().workers}, &sweeper_machine::keep_live_claims);
    });
  }

  void keep_live_claims(settled<child_list> workers) {
    if (!workers) return restart(workers.error());
    std::set<std::string_view> alive;
    for (const auto& name : workers->names) alive.insert(worker_key(name));
    std::erase_if(orphans_, [&](const claim_name& claim) { return alive.contains(claim.worker); });
    std::sort(orphans_.begin(), orphans_.end(), [](const auto& a, const auto& b) { return a.task.id > b.task.id; });
    step_done();
  }

  void release_orphans() {
    const failure why{after_failure::retry, "the worker's session ended"};
    const failed_claim first{orphans_.back(), why, leader_ms(), worker_path_};
    const auto bytes_each = setup_->remove_bytes + setup_->create_bytes + 2 * why.reason.size();
    transaction writes;
    std::vector<task_ref> dead;
    for (auto left = most_sharing(bytes_each, most_orphans_at_once); left > 0 && !orphans_.empty(); --left) {
      add_failure(writes, at(), options(), orphans_.back(), why, first.now_ms);
      if (is_final(orphans_.back().task, why, options())) dead.push_back(orphans_.back().task);
      orphans_.pop_back();
    }
    send_write(commit{std::move(writes)}, late_copy::use_new_name(at().taken + '/' + first.name.text()),
               [this, first, dead](settled<committed> results) {
                 if (results) {
                   for (const auto& task : dead) report_dead_letter(task);
                   return step_done();
                 }
                 if (results.is(errc::quota_exceeded)) return release_alone(first);
                 if (!results.is(errc::no_node) || results.error().failed_operation().value_or(1) % 2 != 0) {
                   return restart(damaged_unless_rejected(results.error()));
                 }
                 for (const auto& task : dead) report_if_dead_letter(task, [] {});
                 orphans_.clear();  // a claim is gone, possibly through this transaction, whose reply was lost
                 workers_changed_ = true;
                 step_done();
               });
  }
  void release_alone(const failed_claim& one) {
    store_failure(one, [this](const std::optional<error>& problem, bool is_gone) {
      if (!is_gone) return restart(damaged_unless_rejected(*problem));
      orphans_.clear();
      workers_changed_ = true;
      step_done();
    });
  }
  [[nodiscard]] error damaged_unless_rejected(const error& why) const {
    return why.code() == errc::no_node || why.code() == errc::node_exists ? damaged(why.path()) : why;
  }

  // ---- delayed tasks ----

  void list_delayed() {
    later_changed_ = false;
    const auto on_change = [this] {
      watches_later_ = false;
      later_changed_ = true;
      next_step();
    };
    if (std::exchange(watches_later_, true)) return ask(list_children{at().later}, &sweeper_machine::on_delayed);
    ask(list_children{at().later, true}, &sweeper_machine::on_delayed, on_change);
  }

  void on_delayed(settled<child_list> found) {
    if (!found) return restart(found.error());
    delayed_.clear();
    undated_.clear();
    for (const auto& name : found->names) {
      const auto task = delay_name::parse(name);
      if (!task) continue;
      const auto known = memory_->due.find({task->task.id, task->due_ms});
      if (task->due_ms == 0) {
        delayed_.push_back({*task, time_point::min()});
      } else if (known != memory_->due.end()) {
        delayed_.push_back({*task, known->second});
      } else {
        undated_.push_back(*task);
      }
    }
    const auto is_odd = [this](const delay_name& task) { return seems_late(task); };
    if (!undated_.empty() && (has_old_clock() || std::any_of(undated_.begin(), undated_.end(), is_odd))) {
      return read_clock([this] { date_tasks(); });
    }
    date_tasks();
  }

  /// Whether a delayed task is due later than this worker's own retry delay would make it. That suggests a wrong clock.
  [[nodiscard]] bool seems_late(const delay_name& task) const {
    return task.due_ms - leader_ms() >
           delay_after(task.task.attempts, options()) / std::chrono::milliseconds(1) + slack_ms;
  }

  void add_delayed(const delay_name& task, std::int64_t due_ms) {
    delayed_.push_back({task, now() + std::chrono::milliseconds(std::max<std::int64_t>(due_ms - leader_ms(), 0))});
  }

  /// Converts the new due times to the monotonic clock, so that no later step of a wall clock affects them.
  void date_tasks() {
    unread_ = 0;
    has_named_clock_ = false;
    for (const auto& task : undated_) {
      if (!seems_late(task)) {
        add_delayed(task, task.due_ms);
        continue;
      }
      ++unread_;
      ask(read_node{.path = at().later + '/' + task.text(), .is_small = true}, [this, task](settled<node> found) {
        if (!found.is(errc::no_node)) date_late_task(task, found ? *found : node{{}, {.ctime = leader_ms()}});
        if (--unread_ == 0) on_dated();
      });
    }
    if (unread_ == 0) on_dated();
  }

  /// Recomputes a due time that seems too late, from the ctime of the task's znode. If the ctime is in the future, the task's
  /// age is unknown, and the task is due now.
  void date_late_task(const delay_name& task, const node& found) {
    const auto in_ms = [](duration span) -> std::int64_t { return span / std::chrono::milliseconds(1); };
    const auto stored = parse_number(found.data);  // The delay in milliseconds. Earlier releases do not store it.
    const auto delay_ms = std::min(stored.value_or(in_ms(options().max_retry_delay)), in_ms(longest_delay));
    const auto created_ms = found.stat.ctime;
    add_delayed(task, created_ms > leader_ms() + slack_ms ? 0 : std::min(task.due_ms, created_ms + delay_ms));
    const auto ahead_ms = std::max(created_ms, stored ? task.due_ms - delay_ms : 0) - leader_ms();
    if (ahead_ms >= reported_ms && !std::exchange(has_named_clock_, true)) name_wrong_clock(task, ahead_ms);
  }

  /// Reports that the ZooKeeper leader's clock has gone back since the task was delayed. Either that clock was ahead then,
  /// or it is behind now. This host's clock decides which of the two the message says.
  void name_wrong_clock(const delay_name& task, std::int64_t ahead_ms) {
    const auto host_ahead_ms = wall_clock_now(setup_->client).time_since_epoch().count() - leader_ms();
    const auto seconds = [](std::int64_t ms) { return std::to_string((ms + 500) / 1000) + " s"; };
    const auto then = " when task " + std::to_string(task.task.id) + " was delayed";
    const auto fault = host_ahead_ms < ahead_ms / 2
                           ? "was " + seconds(ahead_ms) + " ahead" + then
                           : "is " + seconds(host_ahead_ms) + " behind this host's clock, and was not" + then;
    report(own_error(errc::data_inconsistency,
                     "the clock of the ZooKeeper leader " + fault +
                         "; the task does not wait for that clock; synchronize the servers' clocks"));
  }

  void on_dated() {
    std::sort(delayed_.begin(), delayed_.end(), [](const auto& a, const auto& b) {
      return std::tie(a.due, a.name.due_ms, a.name.task.id) < std::tie(b.due, b.name.due_ms, b.name.task.id);
    });
    memory_->due.clear();
    for (const auto& [name, due] : delayed_) memory_->due.emplace(std::pair(name.task.id, name.due_ms), due);
    if (once_) return step_done();
    cooling_ = true;
    after(listing_pause + listing_pause_per_task * static_cast<std::int64_t>(delayed_.size()), [this] {
      cooling_ = false;
      next_step();
    });
    step_done();
  }

  /// Moves due tasks into the head's list of retries. With `watch`, it also watches the head to wait for room in that list.
  void promote(bool watch) {
    const auto on_head = [this, watch, read_on = connection()](settled<node> found) {
      if (!is_still_on(read_on)) return step_done();
      if (!found) return restart(found.error());
      auto next = head::parse(found->data);
      if (!next) return restart(damaged(at().taken));
      if (next->retries.size() >= head::most_retries) {
        if (once_) return succeed();
        head_is_full_ = watch;
        return watch ? step_done() : promote(true);
      }
      transaction writes;
      writes.check(worker_path_);  // Fails in a recreated queue, whose znodes can have the same names and versions.
      std::size_t count = 0;
      const auto most = most_sharing(setup_->remove_bytes, head::most_retries - next->retries.size());
      for (; count < std::min(delayed_.size(), most) && delayed_[count].due <= now(); ++count) {
        next->retries.push_back(delayed_[count].name.task);
        writes.remove(at().later + '/' + delayed_[count].name.text());
      }
      set_at(writes, at().taken, next->text(), found->stat.version);
      send_write(
          commit{std::move(writes)},
          late_copy::accepted("The retry raises the version of the head, and both check the worker."),
          [this, count](settled<committed> results) { on_promoted(results, count); }, &sweeper_machine::step_done);
    };
    if (!watch) return ask(read_node{at().taken}, on_head);
    ask(read_node{at().taken, true}, on_head, [this] {
      head_is_full_ = false;
      next_step();
    });
  }

  void on_promoted(settled<committed> results, std::size_t count) {
    if (results) {
      delayed_.erase(delayed_.begin(), delayed_.begin() + static_cast<std::ptrdiff_t>(count));
    } else if (results.is(errc::no_node) && results.error().path() != worker_path_) {
      delayed_.clear();
      later_changed_ = true;
    } else if (!results.is(errc::bad_version)) {
      return restart(results.error());
    }
    step_done();
  }

  const std::string worker_path_;
  const std::int64_t session_;
  const bool once_;
  const std::shared_ptr<sweeper_memory> memory_;
  std::vector<claim_name> orphans_;
  std::deque<delayed_task> delayed_;  // As last listed, the earliest first.
  std::vector<delay_name> undated_;   // The tasks that are new in the latest listing.
  std::size_t unread_ = 0;
  bool has_named_clock_ = false;  // A wrong clock was reported for the latest listing.
  tag alarm_ = 0;
  bool busy_ = false;
  bool watches_workers_ = false;
  bool workers_changed_ = true;
  bool watches_later_ = false;
  bool later_changed_ = true;
  bool cooling_ = false;
  bool head_is_full_ = false;
  bool reported_ = false;
};

}  // namespace

void start_sweeper(const std::shared_ptr<const queue_setup>& setup, std::string worker_path, std::int64_t session_id,
                   std::shared_ptr<sweeper_memory> memory, std::stop_token stop) {
  run_machine(setup->client,
              std::make_unique<sweeper_machine>(setup, std::move(worker_path), session_id, std::move(memory), false),
              [](const result<void>&) {}, {.stop = std::move(stop)});
}

void sweep_once(const std::shared_ptr<const queue_setup>& setup, std::string worker_path, std::int64_t session_id,
                std::shared_ptr<sweeper_memory> memory, handler<void> done, std::stop_token stop) {
  run_machine(setup->client,
              std::make_unique<sweeper_machine>(setup, std::move(worker_path), session_id, std::move(memory), true),
              std::move(done), {.stop = std::move(stop)});
}

}  // namespace zkr::recipes::tasks
