#include <algorithm>
#include <array>
#include <utility>

#include "recipes/work_queue/claim.hpp"
#include "recipes/work_queue/sweeper_machine.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Owns a worker's znode, waits for tasks and claims them. Each claim then has a machine of its own.
class worker_machine final : public serving_machine {
 public:
  worker_machine(std::shared_ptr<const queue_setup> setup, std::shared_ptr<call_inbox> inbox)
      : serving_machine(std::move(setup), std::move(inbox)) {}

 private:
  /// After this many lost races in a row, the worker joins the line, which bounds the number of racers.
  static constexpr int most_conflicts = 3;
  static constexpr std::size_t key_length = 16;

  void serve() override {
    service_.reset();
    if (waiting_.empty()) return leave_line();
    const bool all_wait = std::all_of(waiting_.begin(), waiting_.end(), [](const auto& call) { return call->waits; });
    if (worker_path_.empty()) return join_workers();
    if (!all_wait) return look(false);
    if (place_.empty()) return saw_nothing_ || conflicts_ >= most_conflicts ? join_line() : look(false);
    if (!is_first_) return;
    if (!saw_nothing_) return look(false);
    if (!watches_[0] || !watches_[1]) look(true);
  }

  void forget_session() override {
    service_.reset();
    place_.clear();
    watches_ = {};
    forget_worker();
  }
  void forget_worker() {
    std::exchange(sweeper_, {}).request_stop();
    worker_path_.clear();
    leave_line();
  }
  void on_cancel() override {
    if (!worker_path_.empty()) discard(worker_path_);
    forget_worker();
    end();
  }
  void on_end() override {
    sweeper_.request_stop();
    service_.reset();
    serving_machine::on_end();
  }

  void join_workers() {
    busy_ = true;
    key_ = uuid();
    std::erase(key_, '-');
    key_.erase(0, key_.size() - key_length);
    create_once({at().workers + '/' + key_ + '-', options().id, mode(create_mode::ephemeral_sequential)},
                [this](settled<created> made) {
                  if (!made) return made.is(errc::no_node) ? repair(at().workers) : fail_calls(made.error());
                  worker_path_ = made->path;
                  start_sweeper(setup_, worker_path_, session_id(), sweeper_.get_token());
                  step_done();
                });
  }

  // ---- the line of idle workers ----

  void join_line() {
    busy_ = true;
    const auto name = key_ + '.' + std::to_string(++serial_) + '-';
    create_once({at().idle + '/' + name, {}, mode(create_mode::ephemeral_sequential)}, [this](settled<created> made) {
      if (!made) return made.is(errc::no_node) ? repair(at().idle) : fail_calls(made.error());
      place_ = made->path;
      await_first(
          place_, [this, place = place_] { return place == place_; },
          [this](const std::optional<error>& problem) { on_first(problem); });
      step_done();
    });
  }

  void on_first(const std::optional<error>& problem) {
    if (problem) {
      leave_line();
      if (problem->code() != errc::no_node && !busy_) return fail_calls(*problem);
    } else {
      is_first_ = true;
      saw_nothing_ = false;
      keep_warm(true);
    }
    resume();
  }

  void leave_line() {
    if (!place_.empty()) discard(std::exchange(place_, {}));
    is_first_ = saw_nothing_ = false;
    conflicts_ = 0;
    keep_warm(false);
  }

  // ---- taking ----

  /// Reads the head and the tail. Only the first idle worker sets watches, and only after it has found nothing.
  void look(bool watch) {
    busy_ = true;
    for (const auto& call : waiting_) call->in_flight = true;
    saw_nothing_ = true;  // until a watch fires, or the replies show otherwise
    read_end(0, watch, [this](settled<node> found) { head_ = found ? result<node>(*found) : found.error(); });
    read_end(1, watch, &worker_machine::on_ends);
  }

  void read_end(std::size_t which, bool watch, const on_answer<read_node>& then) {
    read_node what{which == 0 ? at().taken : at().tasks, watch && !watches_.at(which)};
    reaction<watch_event_type> changed;
    if (what.watch) {
      watches_.at(which) = true;
      changed = [this, which] {
        watches_.at(which) = saw_nothing_ = false;
        resume();
      };
    }
    which == 0 ? ask(std::move(what), then, changed) : ask_behind(std::move(what), then, changed);
  }

  void on_ends(settled<node> tail_node) {
    if (!head_ || !tail_node) {
      const auto why = head_ ? tail_node.error() : head_.error();
      watches_ = {};
      leave_line();
      return why.code() == errc::no_node ? repair(why.path()) : fail_calls(why);
    }
    auto first = head::parse(head_->data);
    const auto end = tail::parse(tail_node->data);
    if (!first || !end) return fail_calls(damaged(first ? at().tasks : at().taken));
    std::size_t wanted = 0;
    for (const auto& call : waiting_) wanted += call->abandoned ? 0 : call->most;
    choose(*first, end->next, std::min(wanted, work_queue::max_take_batch));
    if (!claims_.empty()) return claim(*first);
    for (const auto& call : std::exchange(waiting_, {})) {
      call->waits || !call->in_flight ? waiting_.push_back(call) : call->done({});
    }
    step_done();
  }

  /// Fills `claims_`, and advances the head past them.
  void choose(head& first, std::int64_t end, std::size_t wanted) {
    claims_.clear();
    ++serial_;
    const auto add = [this](entry task) {
      claims_.emplace_back().name = {{task.id, task.attempts + 1}, key_, serial_};
    };
    const auto retried = first.retries.begin() + static_cast<std::ptrdiff_t>(std::min(wanted, first.retries.size()));
    std::for_each(first.retries.begin(), retried, add);
    first.retries.erase(first.retries.begin(), retried);
    while (claims_.size() < wanted && first.next < end) add({first.next++, 0});
  }

  [[nodiscard]] std::string path_of(const claim_record& one) const { return at().taken + '/' + one.name.text(); }

  void claim(const head& advanced) {
    saw_nothing_ = false;
    service_ = waiting_.front()->service;
    sent_at_ = now();
    transaction writes;
    writes.set(at().taken, advanced.text(), head_->stat.version).check(worker_path_);
    for (const auto& one : claims_) writes.create(path_of(one), {}, mode(create_mode::persistent));
    write(commit{std::move(writes)}, &worker_machine::on_claimed, &worker_machine::resolve_claim);
  }

  void resolve_claim() {
    fence_off();
    ask_behind(check_exists{path_of(claims_.front())}, [this](settled<stat_t> found) {
      if (found) return read_tasks(found->czxid, {found->ctime, sent_at_});
      if (found.is(errc::no_node)) return step_done();
      after(pause_after_rejection, &worker_machine::resolve_claim);  // a claim must not stay without a machine
    });
  }

  void on_claimed(settled<committed> results) {
    if (results) return read_tasks(results->front().stat.mzxid, {results->front().stat.mtime, now()});
    if (results.is(errc::bad_version)) return back_off(is_first_ ? 0 : ++conflicts_);
    if (!results.is(errc::no_node)) return fail_calls(results.error());
    if (results.error().failed_operation() == 1U) forget_worker();  // another client has deleted the worker's znode
    step_done();
  }

  void read_tasks(std::int64_t token, const leader_clock& clock) {
    repaired_ = false;
    leave_line();
    unread_ = claims_.size();
    for (auto& one : claims_) {
      one = {std::move(one.name), {}, worker_path_, session_id(), token, clock};
      read_task(one);
    }
  }

  void read_task(claim_record& one) {
    ask(read_node{at().task(one.name.task.id)}, [this, &one](settled<node> found) {
      if (found) {
        one.data = found->data;
      } else if (found.is(errc::no_node)) {  // an operator has deleted the task
        discard(path_of(one));
        one.name.task.id = 0;
      } else if (found.is(errc::overloaded)) {
        return (void)after(std::chrono::milliseconds(10), [this, &one] { read_task(one); });
      } else {
        report(found.error());
        fail_unread(std::exchange(one, {}), found.error());
      }
      if (--unread_ == 0) hand_out();
    });
  }

  /// An attempt at a task that this worker cannot read has failed.
  void fail_unread(const claim_record& one, const error& why) {
    transaction writes;
    add_failure(writes, at(), options(), one.name, {after_failure::retry, why.message()}, one.clock.ms_at(now()));
    ask(commit{std::move(writes)}, [this, one, why](settled<committed> results) {
      if (!results && !results.is(errc::no_node))
        after(pause_after_rejection, [this, one, why] { fail_unread(one, why); });
    });
  }

  /// Distributes the claims in the order of the calls. If callers have stopped waiting, the surplus is put back.
  void hand_out() {
    std::erase_if(claims_, [](const claim_record& one) { return one.name.task.id == 0; });
    std::erase_if(waiting_, [](const auto& call) { return call->abandoned; });
    auto next = claims_.begin();
    while (next != claims_.end()) {
      const auto left = static_cast<std::size_t>(claims_.end() - next);
      if (waiting_.empty()) {
        auto& surplus = *waiting_.emplace_back(std::make_shared<queue_call>());
        surplus.service = service_;
        surplus.abandoned = true;
        surplus.most = left;
      }
      const auto call = std::move(waiting_.front());
      waiting_.pop_front();
      call->granting = std::min(call->most, left);
      for (auto count = call->granting; count > 0; --count) start_claim(call, std::move(*next++));
    }
    step_done();
  }

  std::string key_;
  std::string worker_path_;
  std::stop_source sweeper_;
  std::uint64_t serial_ = 0;

  std::string place_;  // The znode in `idle`, if there is one.
  bool is_first_ = false;
  bool saw_nothing_ = false;
  std::array<bool, 2> watches_ = {};  // On the head, and on the tail.
  int conflicts_ = 0;

  result<node> head_ = error(errc::no_node);
  std::vector<claim_record> claims_;        // Those of the current step.
  std::shared_ptr<queue_service> service_;  // Keeps the worker alive while these claims have no machines.
  time_point sent_at_;
  std::size_t unread_ = 0;
};

}  // namespace

std::unique_ptr<settled_machine> make_worker(std::shared_ptr<const queue_setup> setup,
                                             std::shared_ptr<call_inbox> inbox) {
  return std::make_unique<worker_machine>(std::move(setup), std::move(inbox));
}

}  // namespace zkr::recipes::tasks
