#include "client/lease/lease_keeper.hpp"

#include <algorithm>

namespace zkr::detail {

lease::settings lease_keeper::rules_for(duration timeout) const noexcept {
  return {.timeout = timeout,
          .margin = rules_.margin.value_or(duration::zero()),
          .tick_is_quarter = rules_.tick_time && *rules_.tick_time <= timeout / 4,
          .follower_drops_early = rules_.follower_timeout && *rules_.follower_timeout <= timeout / 2};
}

// The last sixteenth of the reserve is for the round trips of the renewal.
duration lease_keeper::warn_before() const noexcept {
  return std::min(rules_.warn_before.value_or(lease_.timeout() / 10), lease_.reserve() / 16 * 15);
}

void lease_keeper::session_began(const transport::session_event& event) {
  premises_.session_began();
  lease_ = {};
  lease_.session_created(rules_for(event.session_timeout), event.handshake_submitted);
  cell_ = std::make_shared<lease_cell>();
  cell_->valid_until = lease_.valid_until();
  connected_ = true;
  forget_beat();
  last_beat_acked_ = last_request_acked_ = event.at;
  plan();
}

void lease_keeper::reattached(const transport::session_event& event) {
  lease_.reattached(rules_for(event.session_timeout), event.handshake_submitted);
  if (lease_.valid_until() < cell_->valid_until.load())
    cell_->valid_until = lease_.valid_until();  // a shorter time-out
  connected_ = true;
  forget_beat();
  last_beat_acked_ = time_point::min();  // the first transaction renews the lease: no reason to wait
  plan();
  arm_loss();
}

void lease_keeper::disconnected() {
  connected_ = false;
  forget_beat();
  lease_.disconnected();
  premises_.disconnected();
  lost_at_ = tried_since_ = clock_.now();
  plan();
  watch_server();
}

void lease_keeper::session_over(const error& why) {
  connected_ = false;
  forget_beat();
  for (auto& one : holders_) end(one, why);
  holders_.clear();
  waiting_.clear();
  warned_ = 0;
  to_read_.clear();
  lease_ = {};
  plan();
  arm_loss();
}

// What is under way is of an earlier connection, or has been answered.
void lease_keeper::forget_beat() {
  checks_unanswered();
  outstanding_ = false;
  beat_sent_ = no_deadline;
  repeat_at_ = no_deadline;
}

void lease_keeper::acked(const transport::reply_info& info, bool transaction) {
  if (!connected_) return;
  premises_.saw_zxid(info.zxid);
  last_request_acked_ = std::max(last_request_acked_, info.received);
  if (!transaction) {
    lease_.request_acked(info.submitted, info.received);
    return;
  }
  lease_.transaction_acked(info.submitted, info.received);
  lease_may_have_grown();
}

void lease_keeper::take(std::shared_ptr<grant_state> grant, std::shared_ptr<grant_watcher> who) {
  active_until_ = deadline_after(clock_.now(), lease_.timeout());
  premises_.saw_zxid(grant->from().fencing_token);
  const auto* const key = grant.get();
  waiting_.push_back(&holders_.push_back(key, {std::move(grant), std::move(who)}));
  lease_may_have_grown();
  plan();
}

void lease_keeper::drop(const grant_state& grant) {
  active_until_ = deadline_after(clock_.now(), lease_.timeout());
  if (const auto* one = holders_.find(&grant)) remove(*one);
  plan();
  arm_loss();
}

void lease_keeper::remove(const holder& one) {
  if (!one.given) std::erase(waiting_, &one);
  if (one.warned) --warned_;
  holders_.erase(one.grant.get());
}

void lease_keeper::keep_warm(int change) {
  warm_ += change;
  active_until_ = deadline_after(clock_.now(), lease_.timeout());
  plan();
}

void lease_keeper::keep_reading(int change) {
  reading_ += change;
  plan();
}

void lease_keeper::lease_may_have_grown() {
  const auto now = clock_.now();
  // Whatever ran out before this renewal stays ended, even though no alarm has told of it yet.
  end_lapsed(now);
  refuse_unsound_settings(now);
  if (!premises_.hold(lease_.timeout())) return arm_loss();
  if (lease_.valid_until() > cell_->valid_until.load()) cell_->valid_until = lease_.valid_until();
  for (auto* one : waiting_) {
    if (one->check == holder::stage::reading || one->grant->ended() || !is_long_enough(*one, now)) continue;
    one->given = true;
    inner_work_([who = one->who] { who->on_given(); });
  }
  std::erase_if(waiting_, [](const holder* one) { return one->given; });
  arm_loss();
}

void lease_keeper::refuse_unsound_settings(time_point now) {
  if (waiting_.empty()) return;
  const auto reason = premises_.refusal(lease_, now);
  if (reason.empty()) return;
  for (auto* one : std::exchange(waiting_, {})) {
    one->grant->end();
    clock_.post([who = one->who, why = error(errc::invalid_argument, "lease", one->grant->from().path, reason)] {
      who->on_refused(why);
    });
    remove(*one);
  }
}

std::optional<duration> lease_keeper::take_probe() {
  const auto timeout = lease_.timeout();
  if (!connected_ || premises_.hold(timeout) || !premises_.take_probe(clock_.now(), holds())) return std::nullopt;
  return timeout;
}

void lease_keeper::probed(duration timeout, const tick_verdict& verdict) {
  premises_.probed(timeout, verdict, clock_.now());
  lease_may_have_grown();
  plan();
}

// After an idle time, the lease may rest on an old request and run low before it can be renewed. The grant then waits.
// Its goal stays fixed, so that slow servers reach it too.
bool lease_keeper::is_long_enough(holder& one, time_point now) const noexcept {
  const auto valid_until = cell_->valid_until.load();
  if (valid_until <= now) return false;
  one.put_off = std::min(one.put_off, now + lease_.spacing() + comfortable());
  return valid_until > one.put_off || lease_.can_keep(now, comfortable());
}

void lease_keeper::end_lapsed(time_point now) {
  const bool lapsed = now >= cell_->valid_until.load();
  if (!cell_->holder_saw_end.exchange(false) && !lapsed) return;
  for (auto next = holders_.begin(); next != holders_.end();) {
    auto& one = *next++;
    if (!one.given || !(lapsed || one.grant->ended())) continue;
    end(one,
        error(errc::ownership_lost, "lease", one.grant->from().path, "the lease expired before it could be renewed"));
    remove(one);
  }
}

// What its holder gave back is not lost any more: the machine hears of the release, and its verdict is the server's.
void lease_keeper::end(holder& one, const error& why, time_point clean_up_at) {
  if (one.grant->released()) return;
  one.grant->end();
  loss_clock_.post([grant = one.grant] { grant->lose(); });
  if (clean_up_at <= clock_.now()) return clock_.post([who = one.who, why] { who->on_ended(why); });
  clock_.schedule(clean_up_at, [weak = std::weak_ptr(one.who), why] {
    if (const auto who = weak.lock()) who->on_ended(why);
  });
}

// Decides when the next heartbeat (or read) is due, and sets the alarm for it.
time_point lease_keeper::plan() {
  const auto now = clock_.now();
  if (now >= active_until_) active_until_ = time_point::min();
  auto due = no_deadline;
  if (connected_ && !outstanding_) {
    const bool waits = !waiting_.empty() && premises_.hold(lease_.timeout());
    if (!holders_.empty() || warm_ > 0 || active_until_ != time_point::min()) {
      due = last_beat_acked_ == time_point::min() ? now : last_beat_acked_ + lease_.spacing();
      // Somebody waits for a certain lease, and a transaction sent now would give it, or bring it on.
      if (again_ || (waits && lease_.link_ready(now, std::max(now, lease_.valid_until())))) due = now;
      // Only k1 needs its distance, k2 does not: right behind it a second transaction makes the lease of those who hold
      // longer by S. That is what a move to another server takes.
      if (!holders_.empty() && lease_.transaction_extends(now, lease_.timeout() / 5)) due = now;
      // The lease would come near its end before then, and can be extended now.
      if (lease_.valid_until() - warn_before() < due && lease_.transaction_extends(now)) due = now;
      if (!holders_.empty() && lease_.valid_until() - comfortable() < due)
        due = std::min(due, lease_.renewable_at(now));
    } else if (reading_ > 0) {
      due = last_request_acked_ + lease_.timeout() / 4;
    }
    if (repeat_at_ != no_deadline) due = repeat_at_;
  }
  alarms_.set(alarm::renewal, due <= now ? no_deadline : due);  // The core asks for due requests after every event.
  return due;
}

std::optional<lease_keeper::heartbeat> lease_keeper::take_request() {
  if (const auto due = plan(); due > clock_.now()) return std::nullopt;
  outstanding_ = true;
  again_ = false;
  repeat_at_ = no_deadline;
  heartbeat beat;
  beat.number = ++beats_;
  if (holders_.empty() && warm_ == 0 && active_until_ == time_point::min()) {
    beat.read = true;
    return beat;
  }
  beat_sent_ = std::min(beat_sent_, clock_.now());  // of the first that has no answer
  watch_server();
  add_checks(beat.checks);
  return beat;
}

void lease_keeper::heartbeat_done(std::uint64_t number, const error* problem, const transport::reply_info& info) {
  if (number != beats_ || !outstanding_) return;  // of an earlier connection
  if (info.connection == 0) {
    // The server has answered perhaps, but nobody has heard of the heartbeat: it still owes us one.
    outstanding_ = false;
    checks_unanswered();
    repeat_at_ = clock_.now() + lease_.timeout() / 40;
    plan();
    return;
  }
  if (beat_sent_ != no_deadline) stall_.answered(info.received - beat_sent_, lease_.timeout());
  checks_answered(problem);
  forget_beat();
  last_beat_acked_ = info.received;
  plan();
  arm_loss();
}

bool lease_keeper::take_leave() {
  const auto now = clock_.now();
  const auto at = leave_at(now);
  if (at == no_deadline) return false;
  if (now < at) {
    watch_server();
    return false;
  }
  if (connected_) {
    stall_.left(now, lease_.timeout());
    beat_sent_ = no_deadline;
  } else {
    tried_since_ = now;
    watch_server();
  }
  return true;
}

// When the server that we are with, or try to come back to, is to be left; no_deadline: no reason to.
time_point lease_keeper::leave_at(time_point now) const noexcept {
  if (!can_leave_ || (connected_ && beat_sent_ == no_deadline)) return no_deadline;
  const auto valid_until = cell_->valid_until.load();
  const bool holds = given() != 0;
  if (connected_) {
    return stall_.leave_at(beat_sent_, lease_.timeout(), holds ? valid_until : time_point::min(), warn_before());
  }
  const auto next = std::max(now, stall_rule::next_attempt_at(lost_at_, tried_since_, lease_.timeout()));
  return holds && next < valid_until ? next : no_deadline;
}

// Sets the alarm for the moment at which the server has not answered for too long. One that stands is early at worst, and
// sets itself anew.
void lease_keeper::watch_server() { alarms_.set_by(alarm::leave_server, leave_at(clock_.now())); }

// Sets the alarm for the next warning or end of lease that a grant has to be told of.
void lease_keeper::arm_loss() {
  auto at = no_deadline;
  const auto valid_until = cell_->valid_until.load();
  if (given() != 0) at = warned_ == given() ? valid_until : valid_until - warn_before();
  // A renewal only moves the time on: the alarm that stands is early, and sets itself anew.
  at == no_deadline ? alarms_.set(alarm::lease_end, at) : alarms_.set_by(alarm::lease_end, at);
}

void lease_keeper::on_loss_alarm() {
  const auto now = clock_.now();
  end_lapsed(now);
  for (auto& one : holders_) {
    if (one.given && !one.warned && now >= cell_->valid_until.load() - warn_before()) {
      one.warned = true;
      ++warned_;
      loss_clock_.post([grant = one.grant] { grant->warn(); });
    }
  }
  plan();
  arm_loss();
}

}  // namespace zkr::detail
