#include "recipes/work_queue/worker_registration.hpp"

#include <utility>

namespace zkr::recipes::tasks {

void worker_registration::begin_step(std::string_view state) {
  busy_ = true;
  go_on(state);
}

bool worker_registration::prepare() {
  kept_ = {};
  if (worker_is_gone_) forget_worker();
  if (std::exchange(may_have_strays_, false) && !worker_path_.empty()) {
    clear_strays();
  } else if (worker_path_.empty() && !waiting_.empty()) {
    register_worker();
  }
  return busy_;
}

void worker_registration::repair_queue(const std::string& missing) {
  go_on("repairing");
  repair(missing);
}

// ---- the worker's znode ----

void worker_registration::register_worker() {
  constexpr std::size_t key_length = 16;
  begin_step("registering");
  key_ = uuid();
  std::erase(key_, '-');
  key_.erase(0, key_.size() - key_length);
  create_once({at().workers + '/' + key_ + '-', options().id, mode(create_mode::ephemeral_sequential)},
              [this](settled<created> made) {
                if (!made) return made.is(errc::no_node) ? repair_queue(at().workers) : on_rejected(made.error());
                worker_path_ = made->path;
                worker_version_ = made->stat.version;
                followed_ = std::make_shared<open_assignments>();
                start_sweeper(setup_, worker_path_, session_id(), memory_, helpers_.get_token());
                watch_worker(worker_path_);
                step_done();
              });
}

/// Watches the worker's own znode. This worker's sweeper cannot run without that znode, so a deletion must be noticed even
/// while the worker is idle.
void worker_registration::watch_worker(const std::string& own) {
  if (own != worker_path_) return;
  const auto on_read = [this, own](settled<node> found) {
    if (own != worker_path_ || !found.is(errc::no_node)) return;
    worker_is_gone_ = true;
    resume();
  };
  ask(read_node{own, true}, on_read, [this, own] { watch_worker(own); });
}

void worker_registration::read_own_version() {
  ask(check_exists{worker_path_}, [this](settled<stat_t> own) {  // The sweeper writes this znode too.
    if (own) worker_version_ = own->version;
    if (own.is(errc::no_node)) forget_worker();
    step_done();
  });
}

void worker_registration::forget_worker() {
  std::exchange(helpers_, {}).request_stop();
  worker_path_.clear();
  worker_is_gone_ = false;
  for (const auto& call : waiting_) call->has_swept = false;  // The sweep may have been cut short.
  leave_waiting_list();
}

/// Handles a rejected create. If the quota is full, the worker pauses and sometimes deletes its own znode, to make room for
/// other workers' claims.
void worker_registration::on_rejected(const error& why) {
  // The worker reports the quota after `reported_rejections` in a row. Calls that do not wait fail after
  // `most_rejections`.
  constexpr int reported_rejections = 4;
  constexpr int most_rejections = 20;
  if (why.code() != errc::quota_exceeded) return fail_calls(why);
  go_on("lacking_room");
  const auto full = own_error(errc::quota_exceeded,
                              "a hard quota leaves no room for a worker's znode and its claim, so the worker waits; "
                              "discard dead letters, stop some workers, or raise the quota");
  if (++rejections_ == reported_rejections) report(full);
  for (const auto& call : std::exchange(waiting_, {})) {
    call->waits || rejections_ < most_rejections ? waiting_.push_back(call) : call->done(full);
  }
  kept_ = {};
  leave_waiting_list();
  if (rejections_ % 2 == 0 && !worker_path_.empty() && shared_->attended.empty()) {
    discard(worker_path_);
    forget_worker();
  }
  after(std::chrono::milliseconds(100 + random_number(setup_->client) % 400), [this] { step_done(); });
}

void worker_registration::sweep(handler<void> done) {
  sweep_once(setup_, worker_path_, session_id(), memory_, std::move(done), helpers_.get_token());
}

void worker_registration::follow(const std::vector<assignment>& made) {
  for (const auto& one : made) followed_->all.push_back({one.tasks, now()});
  if (made.empty() || std::exchange(followed_->has_machine, true)) return;
  start_recall(setup_, worker_path_, session_id(), followed_, helpers_.get_token());
}

// ---- strays ----

/// Deletes this worker's *strays*: its waiting-list entries, assignments and claims that exist on the server but that it does
/// not use. Their tasks return to the queue. No other client cleans up after a live worker. Strays come from a restored
/// backup, or from tasks that were assigned to an entry just before the worker withdrew it.
void worker_registration::clear_strays() {
  begin_step("clearing");
  ask(list_children{at().idle}, [this](settled<child_list> waiting_list) {
    if (!waiting_list) return;
    for (const auto& name : waiting_list->names) {
      const auto entry = at().idle + '/' + name;
      if (name.starts_with(key_ + '.') && entry != entry_) withdraw(entry);
    }
  });
  ask_behind(list_children{at().taken}, [this](settled<child_list> claims) {
    if (!claims && !claims.is(errc::no_node)) after(pause_after_rejection, &worker_registration::suspect_strays);
    for (const auto& claim : own_names(claims)) {
      if (shared_->attended.contains(claim.text()) || (!entry_.empty() && claim.serial == entry_serial_)) continue;
      give_up(claim);
    }
    step_done();
  });
}

void worker_registration::suspect_strays() {
  may_have_strays_ = true;
  resume();
}

std::vector<claim_name> worker_registration::own_names(settled<child_list> taken) const {
  std::vector<claim_name> own;
  if (!taken) return own;
  for (const auto& name : taken->names) {
    auto claim = name.ends_with(key_) ? claim_name::parse(name) : std::nullopt;
    if (claim && claim->worker == key_) own.push_back(*std::move(claim));
  }
  return own;
}

/// Returns an unused claim or assignment to the queue without counting an attempt. A claim's name already includes the
/// current attempt, so `put_back` subtracts one. An assignment's name does not, so `retry` keeps the count.
void worker_registration::give_up(const claim_name& unused) {
  end_attempt(
      {unused, {is_assignment(unused) ? after_failure::retry : after_failure::put_back, {}, false}, 0, worker_path_});
}

void worker_registration::end_attempt(const failed_claim& one) {
  store_failure(one, [this, one](const std::optional<error>& problem, bool is_gone) {
    // A delayed transaction of this worker may have accepted the assignment, and so replaced it by a claim.
    if (is_gone && is_assignment(one.name)) suspect_strays();
    if (!is_gone && problem->code() != errc::no_node) after(pause_after_rejection, [this, one] { end_attempt(one); });
  });
}

void worker_registration::leave_waiting_list() {
  if (const auto entry = forget_entry(); !entry.empty()) withdraw(entry);
  keep_warm(false);
}

void worker_registration::withdraw(const std::string& entry) {
  if (!withdrawing_.insert(entry).second) return;
  send_write(remove_node{entry}, late_copy::use_new_name(entry), [this, entry](settled<no_data> removed) {
    withdrawing_.erase(entry);
    if (removed.is(errc::no_node)) return suspect_strays();
    if (!removed) discard(entry);
  });
}

// ---- events ----

void worker_registration::forget_session() {
  kept_ = {};
  forget_entry();
  withdrawing_.clear();
  shared_->failures.restart_wait();
  forget_worker();
}

/// Checks the worker's state again, because the server may have been restored from a backup, which no watch reports.
void worker_registration::on_reconnected() {
  shared_->failures.restart_wait();
  suspect_strays();
}

void worker_registration::on_cancel() {
  if (!worker_path_.empty()) discard(worker_path_);
  if (!entry_.empty()) discard(forget_entry());
  for (const auto& entry : withdrawing_) discard(entry);
  forget_worker();
  end();
}

void worker_registration::on_end() {
  helpers_.request_stop();
  kept_ = {};
  waiting_list_machine::on_end();
}

}  // namespace zkr::recipes::tasks
