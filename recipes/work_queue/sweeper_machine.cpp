#include "recipes/work_queue/sweeper_machine.hpp"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>
#include <utility>

#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Every write of this machine is conditional, so two sweepers at once would do no harm.
class sweeper_machine final : public task_machine {
 public:
  sweeper_machine(std::shared_ptr<const queue_setup> setup, std::string worker_path, std::int64_t session,
                  std::shared_ptr<leader_clock> clock, bool once)
      : task_machine(std::move(setup)),
        worker_path_(std::move(worker_path)),
        session_(session),
        once_(once),
        clock_(std::move(clock)) {}

 private:
  static constexpr std::size_t most_orphans_at_once = 100;
  static constexpr duration clock_lifetime = std::chrono::minutes(1);
  // The pause between two listings of `later` grows with their size, which bounds their share of the server's work.
  static constexpr duration listing_pause = std::chrono::milliseconds(10);
  static constexpr duration listing_pause_per_task = std::chrono::microseconds(50);

  void begin() override {
    if (session_id() != session_) return end();
    enter("standing_by");
    busy_ = watches_workers_ = watches_later_ = cooling_ = head_is_full_ = false;
    workers_changed_ = later_changed_ = true;
    orphans_.clear();
    delayed_.clear();
    if (once_) {
      watches_workers_ = watches_later_ = true;  // so that it sets none
      go_on("sweeping");
      return next_step();
    }
    await_first(
        worker_path_, [] { return true; },
        [this](const std::optional<error>& problem) {
          if (problem) return restart(*problem);
          go_on("sweeping");
          next_step();
        });
  }
  void on_session_over() override { end(); }
  /// The server may have been restored from a backup, and no watch reports that a znode has become older.
  void on_reconnected() override { begin(); }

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
    if (now() - clock_lifetime >= clock_->sampled_at) return read_clock();
    if (!orphans_.empty()) return release_orphans();
    for (std::size_t i = 0; i < delayed_.size() && is_misdated(delayed_.back()); ++i) {
      delayed_.push_front(delayed_.back());
      delayed_.pop_back();
    }
    if (is_due(delayed_.front())) return promote(false);
    if (once_) return succeed();
    busy_ = false;
    stop(alarm_);
    alarm_ =
        after(std::chrono::milliseconds(delayed_.front().due_ms - clock_->ms_at(now())), &sweeper_machine::next_step);
  }

  void read_clock() {
    ask(set_data{worker_path_, options().id}, [this](settled<stat_t> written) {
      if (!written) return restart(written.error());
      *clock_ = {written->mtime, now()};
      step_done();
    });
  }

  // ---- the claims of dead workers ----

  /// The watch comes first, so that no death goes unnoticed. The listing that counts comes after that of the claims, so a
  /// worker that it lacks is dead, and not new.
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
    transaction writes;
    for (std::size_t i = 0; i < most_orphans_at_once && !orphans_.empty(); ++i) {
      add_failure(writes, at(), options(), orphans_.back(), why, clock_->ms_at(now()));
      orphans_.pop_back();
    }
    ask(commit{std::move(writes)}, [this](settled<committed> results) {
      if (results) return step_done();
      if (!results.is(errc::no_node) || results.error().failed_operation().value_or(1) % 2 != 0) {
        return restart(damaged_unless_rejected(results.error()));
      }
      orphans_.clear();  // a claim is gone, possibly through this transaction, whose reply was lost
      workers_changed_ = true;
      step_done();
    });
  }
  [[nodiscard]] error damaged_unless_rejected(const error& why) const {
    return why.code() == errc::no_node || why.code() == errc::node_exists ? damaged(why.path()) : why;
  }

  // ---- delayed tasks ----

  /// A time beyond the longest delay comes from a wrong clock.
  [[nodiscard]] bool is_misdated(const delay_name& task) const {
    return task.due_ms - clock_->ms_at(now()) > (longest_delay + std::chrono::hours(1)) / std::chrono::milliseconds(1);
  }
  [[nodiscard]] bool is_due(const delay_name& task) const {
    return task.due_ms <= clock_->ms_at(now()) || is_misdated(task);
  }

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
    for (const auto& name : found->names) {
      if (const auto task = delay_name::parse(name)) delayed_.push_back(*task);
    }
    std::sort(delayed_.begin(), delayed_.end(), [](const auto& a, const auto& b) {
      return std::tie(a.due_ms, a.task.id) < std::tie(b.due_ms, b.task.id);
    });
    if (once_) return step_done();
    cooling_ = true;
    after(listing_pause + listing_pause_per_task * static_cast<std::int64_t>(delayed_.size()), [this] {
      cooling_ = false;
      next_step();
    });
    step_done();
  }

  /// Moves due tasks into the head. `watch` is set if the head was full a moment ago.
  void promote(bool watch) {
    const auto on_head = [this, watch](settled<node> found) {
      if (!found) return restart(found.error());
      auto next = head::parse(found->data);
      if (!next) return restart(damaged(at().taken));
      if (next->retries.size() >= head::most_retries) {
        if (once_) return succeed();
        head_is_full_ = watch;
        return watch ? step_done() : promote(true);
      }
      transaction writes;
      writes.check(worker_path_);  // A recreated queue can have the same names and versions.
      std::size_t count = 0;
      for (; count < delayed_.size() && is_due(delayed_[count]) && next->retries.size() < head::most_retries; ++count) {
        next->retries.push_back(delayed_[count].task);
        writes.remove(at().later + '/' + delayed_[count].text());
      }
      set_at(writes, at().taken, next->text(), found->stat.version);
      ask(commit{std::move(writes)}, [this, count](settled<committed> results) { on_promoted(results, count); });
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
  const std::shared_ptr<leader_clock> clock_;  // The sweepers of one worker share it.
  std::vector<claim_name> orphans_;
  std::deque<delay_name> delayed_;  // As last listed, the earliest first.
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
                   std::shared_ptr<leader_clock> clock, std::stop_token stop) {
  run_machine(setup->client,
              std::make_unique<sweeper_machine>(setup, std::move(worker_path), session_id, std::move(clock), false),
              [](const result<void>&) {}, {.stop = std::move(stop)});
}

void sweep_once(const std::shared_ptr<const queue_setup>& setup, std::string worker_path, std::int64_t session_id,
                std::shared_ptr<leader_clock> clock, handler<void> done, std::stop_token stop) {
  run_machine(setup->client,
              std::make_unique<sweeper_machine>(setup, std::move(worker_path), session_id, std::move(clock), true),
              std::move(done), {.stop = std::move(stop)});
}

}  // namespace zkr::recipes::tasks
