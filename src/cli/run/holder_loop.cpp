#include "cli/run/holder_loop.hpp"

#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "cli/common/exit_status.hpp"
#include "cli/common/job_runs.hpp"
#include "cli/common/runnable.hpp"
#include "cli/common/text.hpp"
#include "zkrecipes/turn.hpp"

namespace zkr::cli {
namespace {

using namespace std::chrono_literals;

/// How long to wait for the server to confirm a release. Otherwise the znode is deleted when the session ends.
constexpr duration resign_timeout = 5s;
/// The timeout for reading and writing the job history.
constexpr duration runs_timeout = 10s;

event_printer::style choose_style(const connection_settings& connection, const holder_settings& settings) {
  if (settings.events) return event_printer::style::events;
  // With a command, standard output belongs to the command.
  return settings.command.empty() || connection.verbose ? event_printer::style::text : event_printer::style::silent;
}

}  // namespace

holder_loop::holder_loop(const connection_settings& connection, const holder_settings& settings, supervisor* runner)
    : command_loop(connection, runner),
      settings_(settings),
      printer_(choose_style(connection, settings),
               settings.command.empty() ? event_printer::output::standard : event_printer::output::error,
               settings.acquisition, settings.path, settings.id) {}

int holder_loop::check_access() { return check_acl(client_, settings_.acl, settings_.acquisition.access); }

void holder_loop::begin() {
  if (!settings_.check.command.empty() && !check_) {
    health_ = watchdog(client_, duration::max(), watchdog_scope::always);
    check_.emplace(settings_.check, std::vector{"ZKR_PATH=" + settings_.path, "ZKR_ID=" + settings_.id},
                   [post = poster()] { post(nullptr); });
  }
  apply_health();
  printer_.waiting();
  auto done = [this, post = poster()](result<grant> end) {
    post([this, end = std::move(end), at = boot_clock::now()]() mutable { on_acquired(std::move(end), at); });
  };
  settings_.acquisition.start(client_, health_, std::move(done), remaining_wait());
}

void holder_loop::on_acquired(result<grant> end, time_point at) {
  if (!end) {
    status_ = report_not_acquired(end.error());
  } else if (!end->valid()) {
    report_not_due();
  } else if (stopping_) {
    (void)end->release({.timeout = resign_timeout});
    status_ = settings_.not_acquired_status;
  } else {
    begin_term(*std::move(end), at);
  }
}

time_point holder_loop::poll_state() {
  if (!output_works_) printer_.give_up();
  apply_health();
  check_term();
  output_works_ = printer_.works();
  if (!holding()) return no_deadline;
  // The library does not report renewals, so poll the lease often enough to print each of them promptly.
  return boot_clock::now() + std::clamp<duration>(client_.session().timeout / 40, 10ms, 100ms);
}

bool holder_loop::release() {
  if (!term_) return false;
  close_term();
  return true;
}

std::string holder_loop::resource() const {
  return fmt::format("{} {}", settings_.acquisition.resource_name, printable(settings_.path));
}

void holder_loop::begin_term(grant granted, time_point at) {
  term_.emplace(std::move(granted), [post = poster()] { post(nullptr); });
  const auto& grant = term_->grant;
  term_->announced = grant.valid_until();
  if (!grant.held()) {  // it was lost before this thread got to it
    term_.reset();
    begin();
    return;
  }
  printer_.granted(grant.fencing_token(), at, term_->announced);
  if (check_) check_->set_fencing_token(grant.fencing_token());
  if (supervisor_ == nullptr) return;
  command_runs_ = true;
  supervisor::environment added{{"ZKR_FENCING_TOKEN", fmt::to_string(grant.fencing_token())},
                                {"ZKR_PATH", settings_.path},
                                {"ZKR_NODE", grant.path()},
                                {"ZKR_ID", settings_.id}};
  if (const auto& run = settings_.job) {
    added.emplace_back("ZKR_SCHEDULED", recipes::job_time_text(run->scheduled()));
    added.emplace_back("ZKR_SCHEDULED_MS", fmt::to_string(run->scheduled().time_since_epoch().count()));
    added.emplace_back("ZKR_ATTEMPT", fmt::to_string(run->attempt()));
  }
  supervisor_->run(term_->announced, kill_settings(), added);
}

void holder_loop::check_term() {
  if (!holding()) return;
  const auto& grant = term_->grant;
  const auto valid_until = grant.valid_until();  // read first: the value is valid only if held() is true afterwards
  if (!grant.held() || grant.lost().stop_requested()) {
    on_loss();
    return;
  }
  if (valid_until != term_->announced) {
    const bool is_longer = valid_until > std::exchange(term_->announced, valid_until);
    printer_.renewed(grant.fencing_token(), boot_clock::now(), valid_until, is_longer);
    if (command_runs_) supervisor_->renewed(valid_until);
  }
  if (term_->warned || !grant.at_risk().stop_requested()) return;
  if (detail::is_yielding(grant)) return on_handoff();
  if (!command_runs_) return;
  term_->warned = true;
  supervisor_->at_risk();
}

/// The grant ends with the handoff's grace period, so the supervisor sends SIGKILL in time as it does for any lease.
void holder_loop::on_handoff() {
  constexpr std::string_view why = "was handed off";
  if (!command_runs_) {
    close_term();
    return campaign_again_or_exit(why);
  }
  term_->warned = true;
  term_->ended_early = why;
  supervisor_->renewed(term_->grant.valid_until());
  supervisor_->forward(SIGTERM);
}

void holder_loop::apply_health() {
  if (!check_) return;
  if (check_->healthy()) return health_.feed();
  if (!command_runs_) return health_.fail();
  if (!holding() || std::exchange(term_->warned, true)) return;
  term_->ended_early = "was given up because the health check failed";
  supervisor_->at_risk();
}

void holder_loop::announce_end() {
  if (std::exchange(term_->over, true)) return;
  const auto now = boot_clock::now();
  printer_.ended(term_->grant.fencing_token(), now,
                 term_->grant.held()      ? end_reason::resigned
                 : now < term_->announced ? end_reason::lost
                                          : end_reason::expired);
}

/// Releases the grant. No process of the command may be left: even the znode of a lost grant can still be keeping the
/// next holder out.
void holder_loop::close_term() {
  const bool held = still_held();
  announce_end();
  const auto released = term_->grant.release({.timeout = resign_timeout});
  if (held && !released) complain(released.error());
  if (check_) check_->set_fencing_token(0);
  term_.reset();
}

void holder_loop::on_loss() {
  if (command_runs_) {
    supervisor_->lost();  // on_command_end() closes the term
    announce_end();
    return;
  }
  close_term();
  campaign_again_or_exit("was lost");
}

void holder_loop::campaign_again_or_exit(std::string_view why) {
  if (settings_.when_lost == after_loss_action::exit || stopping_) {
    fmt::print(stderr, "zkr: {} {}\n", resource(), why);
    status_ = exit_status::leadership_lost;
    return;
  }
  new_deadline();
  begin();
}

// ---- scheduled jobs ----

void holder_loop::report_not_due() {
  status_ = exit_status::ok;
  if (settings_.may_give_up) {
    const auto runs = read_runs(client_, settings_.path, {.timeout = runs_timeout});
    if (!runs) {
      status_ = complain(runs.error());
      return;
    }
    if (const auto failure = last_failure(*runs)) {
      fmt::print(stderr, "zkr: the job is not done: {}; --attempts, --retry-delay or --missed allows no run now\n",
                 printable(*failure));
      status_ = exit_status::failure;
      return;
    }
  }
  if (!connection_.verbose) return;
  const auto health = read_job_health(client_, settings_.path, default_job_grace);
  fmt::print(stderr, "zkr: the job is not due{}\n", health ? ": " + printable(health->text) : "");
}

int holder_loop::status_of(const supervisor::report& end) const {
  const int status = end.wait_status ? exit_status_of(*end.wait_status) : exit_status::cannot_run;
  if (status != 0 || !settings_.job) return status;
  // A command that was told to exit has not done its work, even if its signal handler exits with status 0.
  if (end.ended_by_us) return exit_status::leadership_lost;
  return stopping_ ? exit_status::signalled + stop_signal_ : 0;
}

std::optional<job_outcome> holder_loop::record_run(int status, bool cut_off) {
  if (!settings_.job || !holding()) return std::nullopt;
  const auto recorded = settings_.job->finish(status, {.timeout = runs_timeout});
  if (!recorded.has_value()) {
    complain(recorded.error());
    fmt::print(stderr, "zkr: this run could not be recorded, so another host may repeat it\n");
    return std::nullopt;
  }
  if (*recorded == job_outcome::succeeded && cut_off) {
    fmt::print(stderr,
               "zkr: warning: this run is recorded as done because the command exited with status 0, but the "
               "terminated processes may not have finished their work; no host will repeat it\n");
  } else if (*recorded == job_outcome::failed && settings_.repeats) {
    fmt::print(stderr, "zkr: attempt {} at the firing of {} failed with status {}\n", settings_.job->attempt(),
               recipes::job_time_text(settings_.job->scheduled()), status);
  } else if (*recorded == job_outcome::failed && stopping_) {
    fmt::print(stderr, "zkr: the run was stopped by a signal, and is recorded as failed with status {}\n", status);
  } else if (*recorded == job_outcome::timed_out) {
    fmt::print(stderr, "zkr: the run exceeded its time limit of {}, and is recorded as failed\n",
               format_duration(settings_.run_limit.value_or(0s)));
  }
  return *recorded;
}

// ---- the command ----

void holder_loop::on_command_end(const supervisor::report& end) {
  const int status = status_of(end);
  const auto recorded = record_run(status, end.cut_off);
  const bool timed_out = recorded == job_outcome::timed_out;
  const auto early = term_->ended_early;
  const auto why = early.empty() ? "was lost or was about to be lost" : early;
  close_term();
  if (settings_.repeats) {
    if (end.ended_by_us && !timed_out)
      fmt::print(stderr, "zkr: {} {}, so the command was terminated\n", resource(), why);
    if (!stopping_) return begin();
    status_ = exit_status::ok;
  } else if (timed_out) {
    status_ = recipes::job_status::timed_out;
  } else if (settings_.is_behind && status == 0 && settings_.is_behind(settings_.job->scheduled())) {
    if (!recorded) {  // the same firing would run again at once
      status_ = exit_status::failure;
      return;
    }
    new_deadline();
    begin();
  } else if (!end.ended_by_us && early.empty()) {
    status_ = status;
  } else if (settings_.when_lost == after_loss_action::exit || stopping_) {
    fmt::print(stderr, "zkr: {} {}, so the command was terminated\n", resource(), why);
    status_ = exit_status::leadership_lost;
  } else {
    fmt::print(stderr, "zkr: {} {}, so the command was terminated; waiting to restart it\n", resource(), why);
    new_deadline();
    begin();
  }
}

kill_policy::settings holder_loop::kill_settings() const {
  kill_policy::settings settings{.leftover_wait = default_leftover_wait};
  // SIGTERM is sent `warn` before the lease ends. The command has three quarters of that time, and SIGKILL the rest.
  const auto warn = settings_.warn_before.value_or(client_.session().timeout / 10);
  settings.reserve = std::min(std::clamp<duration>(warn / 4, 50ms, 1s), warn / 2);
  return settings;
}

// ---- failures ----

int holder_loop::report_not_acquired(const error& why) const {
  switch (why.code()) {
    case errc::cancelled: return settings_.not_acquired_status;
    case errc::timed_out:
      if (settings_.lock_wait == 0s) return complain_about_connecting(why, connection_);
      fmt::print(stderr, "zkr: timed out after {} waiting for {}\n",
                 format_duration(settings_.lock_wait.value_or(connection_.timeout.value_or(0s))), resource());
      return settings_.not_acquired_status;
    case errc::invalid_argument:  // once there is a connection, the recipe has rejected something
      if (client_.session().id != 0) return complain(why);
      [[fallthrough]];
    default: return complain_about_connecting(why, connection_);
  }
}

}  // namespace zkr::cli
