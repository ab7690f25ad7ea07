#include "cli/supervisor/kill_policy.hpp"

#include <signal.h>
#include <sys/wait.h>

#include <algorithm>

#include "cli/common/signals.hpp"

namespace zkr::cli {
namespace {

template <typename... Handlers>
struct overloaded : Handlers... {
  using Handlers::operator()...;
};
template <typename... Handlers>
overloaded(Handlers...) -> overloaded<Handlers...>;

}  // namespace

std::vector<kill_policy::action> kill_policy::on(const event& what, time_point now) {
  actions out;
  if (phase_ == phase::waiting) {
    while_waiting(what, now, out);
    return out;
  }
  const bool alive = phase_ == phase::running || phase_ == phase::ending;
  std::visit(overloaded{
                 [&](const start& e) {
                   if (phase_ == phase::idle) begin(e.valid_until, now, out);
                 },
                 [&](const renewed& e) {
                   if (phase_ != phase::running && (!sweeping() || ended_by_us_ || leftovers_killed_)) return;
                   // The deadline moves to an earlier time if a server has negotiated a shorter session timeout.
                   kill_at_ = std::min(e.valid_until - settings_.reserve, wait_until_);
                   out.emplace_back(set_timer{kill_at_});
                 },
                 [&](const at_risk&) {
                   if (phase_ == phase::running) warn(out);
                 },
                 [&](const lost&) {
                   if (alive) kill(now, out);
                   if (phase_ == phase::sweeping && !leftovers_killed_) sweep_on(now, out);
                 },
                 [&](const forward& e) {
                   if (!alive) return;
                   if (is_termination_request(e.signal)) {
                     signalled_ = true;
                     const bool may_reload = role_of(e.signal) == signal_role::stop_or_reload;
                     survives_at_ = std::max(survives_at_, may_reload ? now + signal_survival_time : no_deadline);
                   }
                   out.emplace_back(send_signal{e.signal});
                 },
                 [&](const terminate&) {
                   if (!alive) return;
                   signalled_ = has_deadline_ = true;
                   out.emplace_back(send_signal{SIGTERM});
                 },
                 [&](const spawn_failed&) {
                   if (phase_ != phase::idle) finish(out);
                 },
                 [&](const command_ended& e) {
                   if (alive || phase_ == phase::killed) sweep(e, now, out);
                 },
                 [](const work_seen&) {},
                 [&](const all_exited&) {
                   if (phase_ == phase::sweeping) finish(out);
                 },
                 [&](const timer&) {
                   if (now < kill_at_) return;
                   if (alive) {
                     kill(now, out);
                   } else if (phase_ == phase::sweeping) {
                     sweep_on(now, out);
                   } else if (phase_ == phase::killed) {
                     finish(out);
                   }
                 },
             },
             what);
  return out;
}

void kill_policy::while_waiting(const event& what, time_point now, actions& out) {
  const auto* const forwarded = std::get_if<forward>(&what);
  if (std::holds_alternative<all_exited>(what)) {
    finish(out);
  } else if (std::holds_alternative<lost>(what) || now >= kill_at_) {
    abandon_work(lost{});
    phase_ = phase::sweeping;
    sweep_on(now, out);
  } else if (const auto* const work = std::get_if<work_seen>(&what); work != nullptr && follows_work()) {
    if (work->remains && now >= work_until_) {
      work_ended_by_ = SIGTERM;
      return terminate_leftovers(now, out);
    }
    // A scan of /proc can miss processes, so `remains` can become true again after it was false.
    wait_until_ = work->remains ? no_deadline : std::min(wait_until_, now + settings_.leftover_wait);
    out.emplace_back(set_timer{std::min(kill_at_, wait_until_)});
  } else if (std::holds_alternative<at_risk>(what) || std::holds_alternative<terminate>(what) || now >= wait_until_ ||
             (forwarded != nullptr && is_termination_request(forwarded->signal))) {
    abandon_work(what);
    terminate_leftovers(now, out);
  } else if (forwarded != nullptr) {
    out.emplace_back(send_signal{forwarded->signal});
  } else if (const auto* const renewal = std::get_if<renewed>(&what)) {
    kill_at_ = renewal->valid_until - settings_.reserve;
    out.emplace_back(set_timer{std::min(kill_at_, wait_until_)});
  }
}

void kill_policy::abandon_work(const event& cause) {
  if (wait_until_ != no_deadline) return;
  if (const auto* const forwarded = std::get_if<forward>(&cause)) {
    signalled_ = true;
    work_ended_by_ = forwarded->signal;
  } else if (std::holds_alternative<terminate>(cause)) {
    signalled_ = has_deadline_ = true;
    work_ended_by_ = SIGTERM;
  } else {
    ended_by_us_ = true;
    work_ended_by_ = std::holds_alternative<lost>(cause) ? SIGKILL : SIGTERM;
  }
}

void kill_policy::begin(time_point valid_until, time_point now, actions& out) {
  signalled_ = false;
  survives_at_ = {};
  has_deadline_ = false;
  wait_until_ = no_deadline;
  ended_by_us_ = false;
  leftovers_killed_ = false;
  work_ended_by_ = 0;
  wait_status_.reset();
  kill_at_ = valid_until - settings_.reserve;
  if (now >= kill_at_) {  // a process has stalled since the lock was granted, so the command must not start
    ended_by_us_ = true;
    finish(out);
    return;
  }
  phase_ = phase::running;
  out.emplace_back(spawn{});
  out.emplace_back(set_timer{kill_at_});
}

void kill_policy::warn(actions& out) {
  phase_ = phase::ending;
  ended_by_us_ = true;
  out.emplace_back(send_signal{SIGTERM});
  out.emplace_back(send_signal{SIGCONT});  // a stopped process cannot clean up
}

void kill_policy::kill(time_point now, actions& out) {
  kill_at_ = now + settings_.give_up;
  phase_ = phase::killed;
  ended_by_us_ = true;
  out.emplace_back(send_signal{SIGKILL});
}

void kill_policy::sweep(const command_ended& end, time_point now, actions& out) {
  const bool kill_at_once = phase_ == phase::killed;
  wait_status_ = end.wait_status;
  if (!has_deadline_ && now >= survives_at_) signalled_ = false;
  if (end.interrupted) signalled_ = true;
  if (!end.leftovers) {
    finish(out);
    return;
  }
  if (kill_at_once) {
    phase_ = phase::sweeping;
    sweep_on(now, out);
  } else if (WIFEXITED(end.wait_status) && !asked_to_exit() && settings_.leftover_wait > duration::zero()) {
    phase_ = phase::waiting;
    work_until_ = deadline_after(now, std::max(settings_.work_wait, settings_.leftover_wait));
    wait_until_ = follows_work() ? no_deadline : now + settings_.leftover_wait;
    out.emplace_back(set_timer{std::min(kill_at_, wait_until_)});
  } else {
    terminate_leftovers(now, out);
  }
}

void kill_policy::terminate_leftovers(time_point now, actions& out) {
  phase_ = phase::sweeping;
  out.emplace_back(send_signal{SIGTERM});
  out.emplace_back(send_signal{SIGCONT});
  if (!has_deadline_ && !ended_by_us_)
    wait_until_ = now + (signalled_ ? settings_.shutdown_grace : settings_.leftover_grace);
  kill_at_ = std::min(kill_at_, wait_until_);
  out.emplace_back(set_timer{kill_at_});
}

void kill_policy::sweep_on(time_point now, actions& out) {
  if (leftovers_killed_) {
    if (now >= kill_at_) finish(out);
    return;
  }
  leftovers_killed_ = true;
  out.emplace_back(send_signal{SIGKILL});
  kill_at_ = now + settings_.give_up;
  out.emplace_back(set_timer{kill_at_});
}

void kill_policy::finish(actions& out) {
  phase_ = phase::idle;
  out.emplace_back(set_timer{no_deadline});
  out.emplace_back(report{wait_status_, ended_by_us_, work_ended_by_});
}

}  // namespace zkr::cli
