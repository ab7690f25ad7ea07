#include "client/lease/lease_keeper.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "client/lease/heartbeat_call.hpp"
#include "core/duration_text.hpp"

namespace zkr::detail {

lease::settings lease_keeper::rules_for(duration timeout) const noexcept {
  return {.timeout = timeout,
          .margin = rules_.margin.value_or(duration::zero()),
          .tick_is_quarter = rules_.tick_time && *rules_.tick_time <= timeout / 4};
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
  beats_.session_began(event.at);
  plan();
}

void lease_keeper::reattached(const transport::session_event& event) {
  lease_.reattached(rules_for(event.session_timeout), event.handshake_submitted);
  if (lease_.valid_until() < cell_->valid_until.load())
    cell_->valid_until = lease_.valid_until();  // a shorter time-out
  connected_ = true;
  forget_beat();
  beats_.reattached();
  plan();
  arm_loss();
}

void lease_keeper::disconnected() {
  connected_ = false;
  forget_beat();
  lease_.disconnected();
  premises_.disconnected();
  plan();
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
  beats_.forget();
  beat_sent_ = no_deadline;
}

std::optional<duration> lease_keeper::on_reply(const call& one, const call_reply& reply, lease_proof proof) {
  if (one.heartbeat != 0) {  // A failed check ends its grant before the same reply renews the lease.
    std::optional<error> problem;
    if (reply.code != errc::ok) name_failed_operation(problem.emplace(reply.code, one.name), reply.body);
    heartbeat_done(one.heartbeat, problem ? &*problem : nullptr,
                   proof == lease_proof::nothing ? transport::reply_info{} : reply.info);
  }
  if (proof == lease_proof::nothing) return std::nullopt;
  const auto before = valid_until();
  acked(reply.info, proof == lease_proof::commit);
  if (!holds() || valid_until() <= before) return std::nullopt;
  return std::max(before, reply.info.received) - reply.info.received;
}

void lease_keeper::acked(const transport::reply_info& info, bool transaction) {
  if (!connected_) return;
  premises_.saw_zxid(info.zxid);
  on_receiving(info);
  beats_.request_acked(info.received);
  if (!transaction) {
    lease_.request_acked(info.submitted, info.received);
    return;
  }
  lease_.transaction_acked(info.submitted, info.received);
  lease_may_have_grown();
}

void lease_keeper::take(std::shared_ptr<grant_state> grant, std::shared_ptr<grant_watcher> who) {
  const auto& session = out_.current_session();
  if (grant->generation() != session.generation || session.state == session_state::lost ||
      session.state == session_state::closed) {
    grant->end();
    return out_.post(lane::scheduler, [who = std::move(who)] { who->on_ended(error(errc::session_lost, "lease")); });
  }
  ZKRECIPES_EXPECT(holders_.find(grant.get()) == nullptr);
  beats_.keep_warm_until(deadline_after(out_.now(), lease_.timeout()));
  premises_.saw_zxid(grant->from().fencing_token);
  const auto* const key = grant.get();
  waiting_.push_back(&holders_.push_back(key, {std::move(grant), std::move(who)}));
  lease_may_have_grown();
  plan();
}

void lease_keeper::drop(const grant_state& grant) {
  beats_.keep_warm_until(deadline_after(out_.now(), lease_.timeout()));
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
  beats_.keep_warm(change);
  beats_.keep_warm_until(deadline_after(out_.now(), lease_.timeout()));
  plan();
}

void lease_keeper::keep_reading(int change, int contenders) {
  premises_.count_contenders(contenders);
  beats_.keep_reading(change);
  plan();
}

void lease_keeper::lease_may_have_grown() {
  const auto now = out_.now();
  // Whatever ran out before this renewal stays ended, even though no alarm has told of it yet.
  end_lapsed(now);
  refuse_unsound_settings(now);
  if (!premises_.hold(lease_.timeout())) return arm_loss();
  // Any transaction proves that the session lives. But `zkr break --lease` deletes a znode one timeout after it has marked it, so
  // the grants must also end within a timeout of their last check.
  if (given() == 0) all_verified_ = now;
  const auto until = std::min(lease_.valid_until(), all_verified_ + lease_.timeout() - lease_.margin());
  if (until > cell_->valid_until.load()) cell_->valid_until = until;
  for (auto* one : waiting_) {
    if (one->check == holder::stage::reading || one->grant->ended() || !is_long_enough(*one, now)) continue;
    one->given = true;
    one->verified = now;
    out_.post(lane::inner_strand, [who = one->who] { who->on_given(); });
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
    out_.post(lane::scheduler, [who = one->who, why = error(errc::invalid_argument, "lease", one->grant->from().path,
                                                            reason)] { who->on_refused(why); });
    remove(*one);
  }
}

std::optional<duration> lease_keeper::take_probe() {
  const auto timeout = lease_.timeout();
  if (!connected_ || !premises_.take_probe(timeout, out_.now(), wants_lease())) return std::nullopt;
  return timeout;
}

void lease_keeper::probed(duration timeout, const tick_verdict& verdict) {
  premises_.probed(timeout, verdict, out_.now());
  if (verdict.is == tick_verdict::kind::unknown && connected_ && wants_lease() && !premises_.hold(timeout)) {
    out_.report(error(
        errc::timed_out, "lease", {},
        fmt::format("could not check the session timeout of {} against the ensemble's tickTime, for example because of "
                    "maxClientCnxns; acquisitions wait while the client retries; set the option tick_time, or use a "
                    "session timeout of at least {}",
                    format_duration(timeout),
                    timeout < presumed_two_ticks ? format_duration(presumed_two_ticks) : "8 ticks")));
  }
  // A holder has no call that could fail.
  if (const auto reason = premises_.refusal(lease_, out_.now()); given() != 0 && !reason.empty())
    out_.report(error(errc::invalid_argument, "lease", {}, reason));
  lease_may_have_grown();
  plan();
}

// After an idle time, the lease may rest on an old request and run low before it can be renewed. The grant then waits.
// Its goal stays fixed, so that slow servers reach it too.
bool lease_keeper::is_long_enough(holder& one, time_point now) const noexcept {
  const auto valid_until = cell_->valid_until.load();
  if (valid_until <= now) return false;
  one.put_off = std::min(one.put_off, now + lease_.spacing() + renew_before());
  return valid_until > one.put_off || (valid_until > now + renew_before() && lease_.can_keep(now, renew_before()));
}

void lease_keeper::end_lapsed(time_point now) {
  const bool lapsed = now >= cell_->valid_until.load();
  if (!cell_->holder_saw_end.exchange(false) && !lapsed) return;
  for (auto next = holders_.begin(); next != holders_.end();) {
    auto& one = *next++;
    if (!one.given || !(lapsed || one.grant->ended())) continue;
    std::string why(lapsed_message);
    if (const auto reason = premises_.refusal(lease_, now); !reason.empty()) why += ", because " + reason;
    end(one, error(errc::ownership_lost, "lease", one.grant->from().path, why));
    remove(one);
  }
}

// What its holder gave back is not lost any more: the machine hears of the release, and its verdict is the server's.
void lease_keeper::end(holder& one, const error& why, time_point clean_up_at) {
  if (one.grant->released()) return;
  one.grant->end();
  out_.post(lane::loss_thread, [grant = one.grant] { grant->lose(); });
  if (clean_up_at <= out_.now()) return out_.post(lane::scheduler, [who = one.who, why] { who->on_ended(why); });
  out_.post_at(clean_up_at, [weak = std::weak_ptr(one.who), why] {
    if (const auto who = weak.lock()) who->on_ended(why);
  });
}

// Decides when the next heartbeat (or read) is due, and sets the alarm for it.
time_point lease_keeper::plan() {
  const auto now = out_.now();
  const auto due = beats_.next_due(now, connected_, lease_,
                                   {.has_grants = holds(),
                                    .awaits_lease = !waiting_.empty() && premises_.hold(lease_.timeout()),
                                    .warn_before = warn_before(),
                                    .renew_before = renew_before()});
  out_.set_alarm(alarm::renewal, due <= now ? no_deadline : due);  // The core asks for due requests after every event.
  return due;
}

void lease_keeper::send_due_requests() {
  send_reads();
  if (auto beat = take_request()) out_.send(std::make_shared<heartbeat_call>(*std::move(beat)));
}

std::optional<lease_keeper::heartbeat> lease_keeper::take_request() {
  if (const auto due = plan(); due > out_.now()) return std::nullopt;
  heartbeat beat;
  beat.number = beats_.sent();
  if (!holds() && !beats_.is_warm()) {
    beat.read = true;
    return beat;
  }
  beat_sent_ = std::min(beat_sent_, out_.now());  // of the first that has no answer
  watch_server();
  add_checks(beat.checks);
  return beat;
}

void lease_keeper::heartbeat_done(std::uint64_t number, const error* problem, const transport::reply_info& info) {
  if (!beats_.is_in_flight(number)) return;  // of an earlier connection
  if (info.connection == 0) {
    // Any reply has proved nothing, so the server still counts as silent.
    checks_unanswered();
    beats_.forget(out_.now() + lease_.timeout() / 40);
    plan();
    return;
  }
  if (beat_sent_ != no_deadline) stall_.answered(info.received - beat_sent_, lease_.timeout());
  beats_.answered(info.received, checks_answered(problem, info.submitted));
  forget_beat();
  plan();
  arm_loss();
}

bool lease_keeper::take_leave() {
  const auto now = out_.now();
  const auto at = leave_at();
  if (at == no_deadline) return false;
  if (now < at) {
    watch_server();
    return false;
  }
  stall_.left(now, lease_.timeout());
  beat_sent_ = no_deadline;
  return true;
}

// Returns when to leave the current server, or no_deadline if there is no reason to.
time_point lease_keeper::leave_at() const noexcept {
  if (!can_leave_ || beat_sent_ == no_deadline) return no_deadline;
  return stall_.leave_at(beat_sent_, lease_.timeout(), reconnect_by(), warn_before());
}

// Sets the alarm for the moment at which the server has not answered for too long. One that stands is early at worst, and
// sets itself anew.
void lease_keeper::watch_server() { out_.set_alarm_by(alarm::leave_server, leave_at()); }

// Sets the alarm for the next warning or end of lease that a grant has to be told of.
void lease_keeper::arm_loss() {
  ZKRECIPES_EXPECT(waiting_.size() + warned_ <= holders_.size());
  auto at = no_deadline;
  const auto valid_until = cell_->valid_until.load();
  if (given() != 0) at = warned_ == given() ? valid_until : valid_until - warn_before();
  // A renewal only moves the time on: the alarm that stands is early, and sets itself anew.
  at == no_deadline ? out_.set_alarm(alarm::lease_end, at) : out_.set_alarm_by(alarm::lease_end, at);
}

void lease_keeper::on_loss_alarm() {
  const auto now = out_.now();
  end_lapsed(now);
  for (auto& one : holders_) {
    if (one.given && !one.warned && now >= cell_->valid_until.load() - warn_before()) {
      one.warned = true;
      ++warned_;
      out_.post(lane::loss_thread, [grant = one.grant] { grant->warn(); });
    }
  }
  plan();
  arm_loss();
}

}  // namespace zkr::detail
