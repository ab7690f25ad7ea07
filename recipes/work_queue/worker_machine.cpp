#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "recipes/work_queue/assignments.hpp"
#include "recipes/work_queue/claim.hpp"
#include "recipes/work_queue/line_machine.hpp"
#include "recipes/work_queue/sweeper_machine.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Owns a worker's znode, waits for tasks and claims them. Each claim then has a machine of its own.
class worker_machine final : public line_machine {
 public:
  worker_machine(std::shared_ptr<const queue_setup> setup, std::shared_ptr<call_inbox> inbox)
      : line_machine(std::move(setup), std::move(inbox)) {}
  [[nodiscard]] bool seeks_grant() const noexcept final { return true; }

 private:
  /// A worker does not race against a line of this length, but joins it.
  static constexpr std::size_t crowd = 6;
  static constexpr std::size_t key_length = 16;
  /// How often a worker reads the head while it leaves retries to others.
  static constexpr duration poll_interval = std::chrono::milliseconds(250);
  // After this many rejections by a quota in a row, the worker reports it, and calls that do not wait fail.
  static constexpr int reported_rejections = 4;
  static constexpr int most_rejections = 20;

  /// The head as this worker's latest claim has left it, and the tail that it has read before.
  struct known_ends {
    head first;
    std::int32_t version = 0;
    std::int64_t end = 0;
  };

  void serve() override {
    claiming_ = {};
    if (worker_is_gone_) forget_worker();
    if (std::exchange(has_strays_, false) && !worker_path_.empty()) return clear_strays();
    if (waiting_.empty()) return leave_line();
    if (worker_path_.empty()) return join_workers();
    if (!line_.empty()) is_crowded_ = line_.size() >= crowd;
    if (turn_ == turn::gone) return collect();
    if (!all_wait()) return *is_sweeping_ ? void() : look(false);
    if (is_polling_) return;
    if (place_.empty()) return saw_nothing_ || conflicts_ > 0 || is_crowded_ ? join_idle() : look(false);
    repaired_ = false;
    if (turn_ == turn::late && saw_nothing_) turn_ = turn::waiting;  // Only the first one waits for new tasks.
    if (turn_ == turn::waiting) return;
    keep_warm(turn_ == turn::first);
    if (!saw_nothing_) return look(false);
    watch_place();
    if (!watches_[0] || !watches_[1]) look(true);
  }

  [[nodiscard]] bool all_wait() const {
    return std::all_of(waiting_.begin(), waiting_.end(), [](const auto& call) { return call->waits; });
  }

  void forget_session() override {
    claiming_ = {};
    forget_place();
    withdrawing_.clear();
    watches_ = {};
    is_polling_ = false;
    claimers_.clear();
    state_->failures.restart_wait();
    forget_worker();
  }
  void forget_worker() {
    std::exchange(sweeper_, {}).request_stop();
    worker_path_.clear();
    worker_is_gone_ = false;
    known_.reset();
    for (const auto& call : waiting_) call->has_swept = false;  // The sweep may have been cut short.
    leave_line();
  }
  /// The server may have been restored from a backup, and no watch reports that a znode has become older.
  void on_reconnected() override {
    has_strays_ = true;
    saw_nothing_ = false;
    state_->failures.restart_wait();
    resume();
  }
  void on_cancel() override {
    if (!worker_path_.empty()) discard(worker_path_);
    if (!place_.empty()) discard(forget_place());
    for (const auto& place : withdrawing_) discard(place);
    forget_worker();
    end();
  }
  void on_end() override {
    sweeper_.request_stop();
    claiming_ = {};
    claimers_.clear();
    serving_machine::on_end();
  }

  void join_workers() {
    busy_ = true;
    key_ = uuid();
    std::erase(key_, '-');
    key_.erase(0, key_.size() - key_length);
    create_once({at().workers + '/' + key_ + '-', options().id, mode(create_mode::ephemeral_sequential)},
                [this](settled<created> made) {
                  if (!made) return made.is(errc::no_node) ? repair(at().workers) : on_rejected(made.error());
                  worker_path_ = made->path;
                  worker_version_ = made->stat.version;
                  start_sweeper(setup_, worker_path_, session_id(), memory_, sweeper_.get_token());
                  watch_worker(worker_path_);
                  step_done();
                });
  }

  /// Without its znode a worker has no sweeper, so it must not wait for a claim to find out.
  void watch_worker(const std::string& own) {
    if (own != worker_path_) return;
    const auto on_read = [this, own](settled<node> found) {
      if (own != worker_path_ || !found.is(errc::no_node)) return;
      worker_is_gone_ = true;
      resume();
    };
    ask(read_node{own, true}, on_read, [this, own] { watch_worker(own); });
  }

  /// Gives up the places, assignments and claims that this worker does not use, because no other client does so while it lives.
  /// A backup can contain them, and a place can be served just before it is withdrawn.
  void clear_strays() {
    busy_ = true;
    ask(list_children{at().idle}, [this](settled<child_list> line) {
      if (!line) return;
      for (const auto& name : line->names) {
        const auto place = at().idle + '/' + name;
        if (name.starts_with(key_ + '.') && place != place_) withdraw(place);
      }
    });
    ask_behind(list_children{at().taken}, [this](settled<child_list> claims) {
      if (!claims && !claims.is(errc::no_node)) after(pause_after_rejection, &worker_machine::suspect_strays);
      for (const auto& claim : own_names(claims)) {
        if (state_->attended.contains(claim.text()) || (!place_.empty() && claim.serial == place_serial_)) continue;
        give_up(claim);
      }
      step_done();
    });
  }

  void suspect_strays() {
    has_strays_ = true;
    resume();
  }

  /// Returns this worker's claims and assignments in a listing of `taken`.
  [[nodiscard]] std::vector<claim_name> own_names(settled<child_list> taken) const {
    std::vector<claim_name> own;
    if (!taken) return own;
    for (const auto& name : taken->names) {
      auto claim = name.ends_with(key_) ? claim_name::parse(name) : std::nullopt;
      if (claim && claim->worker == key_) own.push_back(*std::move(claim));
    }
    return own;
  }

  /// Returns a task without a delay, and counts no attempt. The name of an assignment does not include one.
  void give_up(const claim_name& unused) {
    end_attempt(
        {unused, {is_assignment(unused) ? after_failure::retry : after_failure::put_back, {}, false}, 0, worker_path_});
  }

  /// At a quota, workers that cannot claim a task give their own znodes up in turn, which makes room for the claims of others.
  void on_rejected(const error& why) {
    if (why.code() != errc::quota_exceeded) return fail_calls(why);
    const auto full = own_error(errc::quota_exceeded,
                                "a hard quota leaves no room for a worker's znode and its claim, so the worker waits; "
                                "discard dead letters, stop some workers, or raise the quota");
    if (++rejections_ == reported_rejections) report(full);
    for (const auto& call : std::exchange(waiting_, {})) {
      call->waits || rejections_ < most_rejections ? waiting_.push_back(call) : call->done(full);
    }
    claiming_ = {};
    leave_line();
    if (rejections_ % 2 == 0 && !worker_path_.empty() && state_->attended.empty()) {
      discard(worker_path_);
      forget_worker();
    }
    after(std::chrono::milliseconds(100 + random_number(setup_->client) % 400), [this] { step_done(); });
  }

  // ---- the line ----

  void join_idle() {
    claiming_.service = waiting_.front()->service;  // The machine must not end before it knows the name of its place.
    known_.reset();
    place_serial_ = serial_ += 2;
    const auto most = most_sharing(setup_->create_bytes + setup_->remove_bytes, wanted());
    const place_name name{std::string(node_name(worker_path_)), place_serial_,
                          state_->failures.has_failed_latest() ? 0 : most};
    transaction guard;
    guard.check(worker_path_, worker_version_);
    join_line({at().idle + '/' + name.prefix(),
               {},
               std::move(guard),
               worker_path_,
               worker_version_,
               std::exchange(saw_nothing_, false)},
              [this](const error& why) { on_not_joined(why); });
  }

  void on_not_joined(const error& why) {
    if (why.failed_operation() != 0U || why.code() == errc::no_auth) {
      return why.code() == errc::no_node ? repair(at().idle) : on_rejected(why);
    }
    ask(check_exists{worker_path_}, [this](settled<stat_t> own) {  // The sweeper writes this znode too.
      if (own) worker_version_ = own->version;
      if (own.is(errc::no_node)) forget_worker();
      step_done();
    });
  }

  /// The read shares a request with those that are next to it.
  void check_line() {
    ask(read_node{.path = at().idle, .is_small = true},
        [this](settled<node> line) { is_crowded_ = line && std::cmp_greater_equal(line->stat.num_children, crowd); });
  }

  void leave_line() {
    if (const auto place = forget_place(); !place.empty()) withdraw(place);
    saw_nothing_ = serves_alone_ = false;
    conflicts_ = 0;
    keep_warm(false);
  }

  void withdraw(const std::string& place) {
    if (!withdrawing_.insert(place).second) return;
    send_write(remove_node{place}, late_copy::use_new_name(place), [this, place](settled<no_data> removed) {
      withdrawing_.erase(place);
      if (removed.is(errc::no_node)) return suspect_strays();
      if (!removed) discard(place);
    });
  }

  /// Looks for the assignments of a place that is gone.
  void collect() {
    busy_ = true;
    ask(list_children{at().taken}, [this](settled<child_list> taken) {
      const auto place = forget_place();
      leave_line();
      auto assigned = own_names(taken);
      std::erase_if(assigned, [this](const claim_name& one) { return one.serial != place_serial_; });
      std::sort(assigned.begin(), assigned.end(), [](const auto& a, const auto& b) { return a.task.id < b.task.id; });
      for (const auto most = setup_->is_closed() ? 0 : wanted(); assigned.size() > most; assigned.pop_back()) {
        give_up(assigned.back());
      }
      if (!assigned.empty()) accept(assigned);
      confirm_deletion(place);
      if (!assigned.empty()) return;
      has_strays_ = has_strays_ || !taken;
      is_crowded_ = false;
      step_done();
    });
  }

  /// Replaces assignments by claims. The first claim has the token, and shows whether a retried transaction was applied.
  void accept(const std::vector<claim_name>& assigned) {
    serial_ += 2;
    claims_.clear();
    transaction writes;
    writes.check(worker_path_);
    for (const auto& one : assigned) {
      writes.remove(at().taken + '/' + one.text());
      add_claim(one.task);
    }
    begin_claims(writes);
    send_write(commit{std::move(writes)}, late_copy::use_new_name(at().taken + '/' + assigned.front().text()),
               [this](settled<committed> results) {
                 written_ = results ? error(errc::no_node) : results.error();
                 written_at_ = results ? now() : sent_at_;
               });
    ask_behind(read_node{.path = path_of(claims_.front()), .is_small = true}, [this](settled<node> found) {
      if (found) written_ = found->stat;
      if (--unread_ == 0) on_accepted();
    });
    read_ahead(claims_.size(), &worker_machine::on_accepted);
  }

  void on_accepted() {
    if (written_) return on_claimed();
    has_strays_ = true;
    const auto why = written_.error();
    if (why.code() == errc::no_node) return resolve_claim();
    claimed_nothing();
    on_rejected(why);
  }

  // ---- taking ----

  /// Reads the head and the tail. Only the first idle worker sets watches, and only after it has found nothing.
  void look(bool watch) {
    busy_ = true;
    for (const auto& call : waiting_) call->in_flight = true;
    if (!watch && can_claim_without_look()) {
      take_from(*std::exchange(known_, std::nullopt), false);
      return check_line();
    }
    read_on_ = connection();
    if (place_.empty()) check_line();
    if (!watch && turn_ != turn::waiting && line_.empty()) list_line();
    saw_nothing_ = true;  // until a watch fires, or the replies show otherwise
    read_end(0, watch, [this](settled<node> found) { head_ = found ? result<node>(*found) : found.error(); });
    read_end(1, watch, &worker_machine::on_ends);
  }

  /// With a backlog and no competitor, a look would show what this worker has written itself. Retries always get a look.
  [[nodiscard]] bool can_claim_without_look() const {
    return known_ && !has_competitor_ && is_still_on(read_on_) && known_->first.retries.empty() &&
           known_->first.next + static_cast<std::int64_t>(std::max<std::size_t>(wanted(), 1)) <= known_->end;
  }

  /// How many tasks the next transaction should claim.
  [[nodiscard]] std::size_t wanted() const {
    std::size_t all = 0;
    for (const auto& call : waiting_) all += call->abandoned ? 0 : call->most;
    return std::min(all, most_sharing(setup_->create_bytes, work_queue::max_take_batch));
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
    if (setup_->is_closed()) return fail_calls(own_error(errc::closed));
    if (!head_ || !tail_node) {
      const auto why = head_ ? tail_node.error() : head_.error();
      watches_ = {};
      is_crowded_ = false;
      leave_line();
      return why.code() == errc::no_node ? repair(why.path()) : fail_calls(why);
    }
    const auto first = head::parse(head_->data);
    const auto end = tail::parse(tail_node->data);
    if (!first || !end) return fail_calls(damaged(first ? at().tasks : at().taken));
    const known_ends seen{*first, head_->stat.version, end->next};
    if (const auto own = std::exchange(known_, std::nullopt)) has_competitor_ = own->version != seen.version;
    warn_of_counter(at().taken, head_->stat);
    warn_of_counter(at().tasks, tail_node->stat);
    const auto own_claims = state_->attended.size() - state_->giving_up;
    const failure_record::sighting others{static_cast<std::size_t>(head_->stat.num_children) > own_claims,
                                          end->next - 1 - tail_node->stat.num_children};
    if (!state_->failures.waits_for_others(*first, others, !all_wait(), now())) return take_from(seen, false);
    ask(check_exists{at().workers},
        [this, seen](settled<stat_t> workers) { take_from(seen, workers && workers->num_children > 1); });
  }

  /// Servers count the children that were ever created under a znode. The `cversion` also counts those that were deleted.
  void warn_of_counter(const std::string& directory, const stat_t& stat) {
    const auto created =
        (static_cast<std::uint32_t>(stat.cversion) + static_cast<std::uint32_t>(stat.num_children)) / 2;
    if (created < std::uint32_t{INT32_MAX} / 10 * 9 || std::exchange(has_warned_of_counter_, true)) return;
    report(error(errc::data_inconsistency, recipe, directory,
                 "the servers' counter of this znode's children has used over 90% of its range, and Apache ZooKeeper "
                 "reports digest mismatches after its end; zkr doctor shows how to reset it"));
  }

  /// @param defers Whether to leave the retries that are for others in the head.
  void take_from(known_ends ends, bool defers) {
    if (setup_->is_closed()) return fail_calls(own_error(errc::closed));
    choose(ends.first, ends.end, wanted(), defers);
    const bool must_join = !claims_.empty() && place_.empty() && is_crowded_ && all_wait();
    if (!is_still_on(read_on_) || turn_ == turn::gone || must_join) {
      saw_nothing_ = false;
      return step_done();
    }
    if (!claims_.empty()) return claim(std::move(ends));
    line_.clear();  // It will be stale when a task arrives.
    rejections_ = 0;
    if (defers) poll_later();
    for (const auto& call : std::exchange(waiting_, {})) {
      call->waits || !call->in_flight || !call->has_swept ? waiting_.push_back(call) : call->done({});
    }
    sweep_for_tries();
    step_done();
  }

  /// As the first in the line, this worker would keep the others from the retries that it leaves to them.
  void poll_later() {
    leave_line();
    if (std::exchange(is_polling_, true)) return;
    after(poll_interval, [this] {
      is_polling_ = false;
      resume();
    });
  }

  /// A worker that only tries may be gone before its sweeper has made any task ready.
  void sweep_for_tries() {
    std::shared_ptr<queue_call> trying;
    for (const auto& call : waiting_) {
      if (!call->waits && !std::exchange(call->has_swept, true)) trying = call;
    }
    if (!trying) return;
    *is_sweeping_ = true;
    auto swept = [is_sweeping = is_sweeping_, trying](const result<void>&) {
      *is_sweeping = false;
      trying->service->wake(*trying);
    };
    sweep_once(setup_, worker_path_, session_id(), memory_, std::move(swept), sweeper_.get_token());
  }

  /// Fills `claims_`, and advances the head past them.
  void choose(head& first, std::int64_t end, std::size_t most, bool defers) {
    claims_.clear();
    serial_ += 2;
    const auto& record = state_->failures;
    for (const auto& retry : std::exchange(first.retries, {})) {
      const bool may_take =
          !defers || !record.is_for_others(retry) || (claims_.empty() && record.may_probe(retry, now()));
      if (may_take && claims_.size() < most) {
        add_claim(retry);
      } else {
        first.retries.push_back(retry);
      }
    }
    while (claims_.size() < most && first.next < end) add_claim({first.next++, 0});
  }

  void add_claim(entry task) { claims_.emplace_back().name = {{task.id, task.attempts + 1}, key_, serial_ - 1}; }

  [[nodiscard]] std::string path_of(const claim_record& one) const { return at().taken + '/' + one.name.text(); }

  /// Adds the creation of `claims_` to the transaction that is about to be sent.
  void begin_claims(transaction& writes) {
    claiming_ = {waiting_.front()->service, keep_open(setup_->client)};
    claimers_ = waiting_;
    for (const auto& call : claimers_) ++call->claims_sent;
    sent_at_ = now();
    unread_ = 1;
    for (const auto& one : claims_) writes.create(path_of(one), {}, mode(create_mode::persistent));
  }

  /// Reads the first tasks of `claims_` right after their transaction.
  void read_ahead(std::size_t count, void (worker_machine::*then)()) {
    read_ahead_.assign(claims_.size(), std::nullopt);
    unread_ += count;
    for (std::size_t i = 0; i < count; ++i) {
      ask_behind(read_node{at().task(claims_[i].name.task.id)}, [this, i, then](settled<node> found) {
        if (found) read_ahead_[i] = found->data;
        if (--unread_ == 0) (this->*then)();
      });
    }
  }

  /// The transaction deletes this worker's place, so it fails if another worker has served that place.
  void claim(known_ends advanced) {
    saw_nothing_ = false;
    std::vector<assignment> others;
    if (turn_ != turn::waiting && !serves_alone_) {
      others = assign_tasks(*setup_, line_, position_, advanced.first, advanced.end, claims_.size());
    }
    serves_others_ = !others.empty();
    transaction writes;
    writes.check(worker_path_);  // It is older than the read of the head, so the queue is still the same.
    head_result_ = set_at(writes, at().taken, advanced.first.text(), advanced.version);
    begin_claims(writes);
    add_assignments(writes, *setup_, others);
    if (!place_.empty()) writes.remove(place_);
    const auto version = std::exchange(advanced.version, version_after(advanced.version));
    known_ = std::move(advanced);
    const auto on_written = [this](settled<committed> results) {
      written_ = results ? result<stat_t>(results->at(head_result_).stat) : results.error();
      written_at_ = now();
      if (--unread_ == 0) on_claimed();
    };
    // A claim that the servers applied late would have no machine.
    send_write(commit{std::move(writes)},
               late_copy::raise_version(at().taken, version, transaction().check(worker_path_)), on_written,
               &worker_machine::resolve_claim);
    // A competitor may make many reads useless.
    read_ahead(claims_.size() == 1 || !has_competitor_ ? claims_.size() : 0, &worker_machine::on_claimed);
  }

  void claimed_nothing() {
    for (const auto& call : std::exchange(claimers_, {})) --call->claims_sent;
  }

  void resolve_claim() {
    known_.reset();
    read_ahead_.assign(claims_.size(), std::nullopt);
    fence_off();
    ask_behind(check_exists{path_of(claims_.front())}, [this](settled<stat_t> found) {
      if (found) return read_tasks(found->czxid, {found->ctime, sent_at_});
      // A claim must not stay without a machine.
      if (!found.is(errc::no_node)) return (void)after(pause_after_rejection, &worker_machine::resolve_claim);
      claimed_nothing();
      step_done();
    });
  }

  void on_claimed() {
    if (written_) return read_tasks(written_->mzxid, {written_->mtime, written_at_});
    const auto why = written_.error();
    known_.reset();
    read_ahead_.clear();
    claimed_nothing();
    line_.clear();
    if (why.code() == errc::bad_version) {
      has_competitor_ = true;
      return back_off(turn_ == turn::first ? 0 : ++conflicts_);
    }
    serves_alone_ = serves_others_;  // The place of another worker may be the reason.
    if (why.code() != errc::no_node && !serves_alone_) return on_rejected(why);
    if (why.code() == errc::no_node && why.path() == place_) turn_ = turn::gone;
    if (why.code() == errc::no_node && why.failed_operation() == 0U)
      forget_worker();  // another client has deleted the worker's znode
    step_done();
  }

  void read_tasks(std::int64_t token, const leader_clock& clock) {
    repaired_ = false;
    rejections_ = 0;
    forget_place();  // The transaction has deleted it.
    leave_line();
    unread_ = 0;
    auto known = std::exchange(read_ahead_, {});
    for (std::size_t i = 0; i < claims_.size(); ++i) {
      auto& one = claims_[i];
      const bool is_read = known[i].has_value();
      one = {std::move(one.name), std::move(known[i]).value_or(""), worker_path_, session_id(), token, clock, state_};
      if (is_read) continue;
      ++unread_;
      read_task(one);
    }
    if (unread_ == 0) hand_out();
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
        const auto task = one.name.task;
        report(error(found.error().code(), recipe, at().task(task.id),
                     "this worker cannot read task " + std::to_string(task.id) + ", so attempt " +
                         std::to_string(task.attempts) + " has failed; check the task's ACL with zkr acl get"));
        state_->failures.note_failure(task, now());
        end_attempt({one.name, {after_failure::retry, found.error().message()}, one.clock.ms_at(now()), worker_path_});
        one.name.task.id = 0;
      }
      if (--unread_ == 0) hand_out();
    });
  }

  /// Gives up a claim that has no machine.
  void end_attempt(const failed_claim& one) {
    store_failure(one, [this, one](const std::optional<error>& problem, bool is_gone) {
      if (is_gone && is_assignment(one.name)) suspect_strays();  // A late copy may have replaced it by a claim.
      if (!is_gone && problem->code() != errc::no_node) after(pause_after_rejection, [this, one] { end_attempt(one); });
    });
  }

  /// Distributes the claims in the order of the calls. If callers have stopped waiting, the surplus is put back.
  void hand_out() {
    std::erase_if(claims_, [](const claim_record& one) { return one.name.task.id == 0; });
    std::erase_if(waiting_, [](const auto& call) { return call->abandoned; });
    claimed_nothing();  // for the calls that get no task
    auto next = claims_.begin();
    while (next != claims_.end()) {
      const auto left = static_cast<std::size_t>(claims_.end() - next);
      if (waiting_.empty()) {
        auto& surplus = *waiting_.emplace_back(std::make_shared<queue_call>());
        surplus.service = claiming_.service;
        surplus.abandoned = true;
        surplus.most = left;
      }
      const auto call = std::move(waiting_.front());
      waiting_.pop_front();
      ++call->claims_sent;
      call->granting = std::min(call->most, left);
      for (auto count = call->granting; count > 0; --count) start_claim(call, std::move(*next++), claiming_.open);
    }
    step_done();
  }

  std::string key_;
  std::string worker_path_;
  std::stop_source sweeper_;
  std::int32_t worker_version_ = 0;
  std::uint64_t serial_ = 0;  // It is even; see is_assignment().
  const std::shared_ptr<worker_state> state_ = std::make_shared<worker_state>(options().max_attempts);
  const std::shared_ptr<sweeper_memory> memory_ = std::make_shared<sweeper_memory>();
  const std::shared_ptr<bool> is_sweeping_ = std::make_shared<bool>(false);  // For calls that do not wait.
  bool worker_is_gone_ = false;
  bool has_strays_ = false;  // Or may have; see clear_strays().
  bool has_warned_of_counter_ = false;
  std::int64_t rejections_ = 0;  // By a quota, in a row.

  std::uint64_t place_serial_ = 0;
  std::set<std::string> withdrawing_;  // The places whose deletion is in flight.
  bool is_crowded_ = false;
  bool serves_others_ = false;  // With the current transaction.
  bool serves_alone_ = false;   // Until this worker leaves the line.
  bool saw_nothing_ = false;
  bool is_polling_ = false;           // A timer runs until the next read of the head.
  std::array<bool, 2> watches_ = {};  // On the head, and on the tail.
  int conflicts_ = 0;

  std::uint64_t read_on_ = 0;  // The connection on which the head and the tail were read.
  result<node> head_ = error(errc::no_node);
  std::optional<known_ends> known_;
  bool has_competitor_ = false;  // Another client has written the head after this worker's latest claim.
  std::vector<std::optional<std::string>>
      read_ahead_;                    // The data of `claims_`, as far as it came with the transaction.
  std::vector<claim_record> claims_;  // Those of the current step.
  queue_calls claimers_;              // The calls that waited when these claims were sent.
  struct {
    std::shared_ptr<queue_service> service;
    std::shared_ptr<void> open;
  } claiming_;  // Keeps the worker and its session alive while these claims have no machines.
  time_point sent_at_;
  result<stat_t> written_ = error(errc::no_node);  // The head after the current transaction.
  time_point written_at_;
  std::size_t head_result_ = 0;  // The index of the head in the results of the current transaction.
  std::size_t unread_ = 0;       // The replies that the current step still waits for.
};

}  // namespace

std::unique_ptr<settled_machine> make_worker(std::shared_ptr<const queue_setup> setup,
                                             std::shared_ptr<call_inbox> inbox) {
  return std::make_unique<worker_machine>(std::move(setup), std::move(inbox));
}

}  // namespace zkr::recipes::tasks
