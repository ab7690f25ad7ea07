#include <fmt/format.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <string>

#include "cli/supervisor/kill_policy.hpp"

namespace zkr::cli {
namespace {

using namespace std::chrono_literals;

constexpr time_point t0{1h};

/// A warden on a clock of its own whose answers read like a protocol: "spawn timer@9750ms".
class warden_table : public ::testing::Test {
 protected:
  std::string at(duration since, const kill_policy::event& what) {
    std::string text;
    for (const auto& action : warden_.on(what, t0 + since)) {
      if (!text.empty()) text += ' ';
      text += describe(action);
    }
    return text;
  }
  /// Starts with a lease until 10 s: KILL at 9.75 s.
  void running() { ASSERT_EQ(at(0s, kill_policy::start{t0 + 10s}), "spawn timer@9750ms"); }

  static std::string describe(const kill_policy::action& action) {
    if (std::holds_alternative<kill_policy::spawn>(action)) return "spawn";
    if (const auto* signal = std::get_if<kill_policy::send_signal>(&action)) return sigabbrev_np(signal->signal);
    if (const auto* timer = std::get_if<kill_policy::set_timer>(&action)) {
      return timer->at == no_deadline ? "no-timer" : fmt::format("timer@{}ms", (timer->at - t0) / 1ms);
    }
    const auto& end = std::get<kill_policy::report>(action);
    return fmt::format("report({},{}{})", end.wait_status ? fmt::to_string(*end.wait_status) : "-",
                       end.ended_by_us ? "by-us" : "by-itself", end.work_ended_by != 0 ? ",unfinished" : "");
  }

  kill_policy warden_{kill_policy::settings{250ms, 500ms, 1s}};
};

TEST_F(warden_table, a_command_that_ends_by_itself_is_reported) {
  running();
  EXPECT_EQ(at(1s, kill_policy::command_ended{256, false}), "no-timer report(256,by-itself)");
  EXPECT_FALSE(warden_.busy());
}

TEST_F(warden_table, work_that_outlasts_its_limit_is_terminated_and_fails_the_run) {
  warden_ = kill_policy({.leftover_wait = 3s, .work_wait = 5s});
  running();
  EXPECT_EQ(at(2s, kill_policy::command_ended{0, true}), "timer@9750ms");
  EXPECT_EQ(at(6999ms, kill_policy::work_seen{true}), "timer@9750ms");
  EXPECT_EQ(at(7s, kill_policy::work_seen{true}), "TERM CONT timer@7500ms");
  EXPECT_EQ(at(7100ms, kill_policy::all_exited{}), "no-timer report(0,by-itself,unfinished)");
}

TEST_F(warden_table, a_daemon_at_the_limit_for_work_does_not_fail_the_run) {
  warden_ = kill_policy({.leftover_wait = 3s, .work_wait = 1s});
  running();
  EXPECT_EQ(at(0s, kill_policy::command_ended{0, true}), "timer@9750ms");
  EXPECT_EQ(at(2s, kill_policy::work_seen{true}), "timer@9750ms");
  EXPECT_EQ(at(2100ms, kill_policy::work_seen{false}), "timer@5100ms");
  EXPECT_EQ(at(5100ms, kill_policy::timer{}), "TERM CONT timer@5600ms");
  EXPECT_EQ(at(5200ms, kill_policy::all_exited{}), "no-timer report(0,by-itself)");
}

TEST_F(warden_table, a_renewal_moves_the_deadline) {
  running();
  EXPECT_EQ(at(4s, kill_policy::renewed{t0 + 14s}), "timer@13750ms");
  EXPECT_EQ(at(9751ms, kill_policy::timer{}), "");  // an old timer
  EXPECT_EQ(at(13750ms, kill_policy::timer{}), "KILL");
  EXPECT_EQ(at(13760ms, kill_policy::command_ended{9, false}), "no-timer report(9,by-us)");
}

TEST_F(warden_table, a_lease_that_the_servers_shorten_ends_the_command_earlier) {
  running();
  EXPECT_EQ(at(4s, kill_policy::renewed{t0 + 8s}), "timer@7750ms");
  EXPECT_EQ(at(7750ms, kill_policy::timer{}), "KILL");
}

TEST_F(warden_table, at_risk_gets_term_and_the_deadline_kill) {
  running();
  EXPECT_EQ(at(9s, kill_policy::at_risk{}), "TERM CONT");
  EXPECT_EQ(at(9100ms, kill_policy::at_risk{}), "");  // once
  EXPECT_EQ(at(9749ms, kill_policy::timer{}), "");
  EXPECT_EQ(at(9750ms, kill_policy::timer{}), "KILL");
  EXPECT_EQ(at(9751ms, kill_policy::timer{}), "");  // once
  EXPECT_EQ(at(9760ms, kill_policy::command_ended{9, false}), "no-timer report(9,by-us)");
}

TEST_F(warden_table, a_renewal_after_term_does_not_save_the_command) {
  running();
  EXPECT_EQ(at(9s, kill_policy::at_risk{}), "TERM CONT");
  EXPECT_EQ(at(9100ms, kill_policy::renewed{t0 + 20s}), "");
  EXPECT_EQ(at(9750ms, kill_policy::timer{}), "KILL");
}

TEST_F(warden_table, a_command_that_obeys_term_was_ended_by_us) {
  running();
  EXPECT_EQ(at(9s, kill_policy::at_risk{}), "TERM CONT");
  EXPECT_EQ(at(9200ms, kill_policy::command_ended{0, false}), "no-timer report(0,by-us)");
}

TEST_F(warden_table, a_known_loss_kills_at_once) {
  running();
  EXPECT_EQ(at(2s, kill_policy::lost{}), "KILL");
  EXPECT_EQ(at(2s, kill_policy::lost{}), "");
  EXPECT_EQ(at(2100ms, kill_policy::command_ended{9, false}), "no-timer report(9,by-us)");
}

TEST_F(warden_table, a_loss_after_term_kills_at_once) {
  running();
  EXPECT_EQ(at(9s, kill_policy::at_risk{}), "TERM CONT");
  EXPECT_EQ(at(9100ms, kill_policy::lost{}), "KILL");
}

TEST_F(warden_table, woken_after_the_lease_it_kills_before_anything_else) {
  running();
  EXPECT_EQ(at(60s, kill_policy::timer{}), "KILL");
  EXPECT_EQ(at(60s, kill_policy::renewed{t0 + 100s}), "");
  EXPECT_EQ(at(60s, kill_policy::forward{SIGCONT}), "");
}

TEST_F(warden_table, too_late_to_start) {
  EXPECT_EQ(at(9750ms, kill_policy::start{t0 + 10s}), "no-timer report(-,by-us)");
  EXPECT_EQ(at(12s, kill_policy::start{t0 + 10s}), "no-timer report(-,by-us)");
  EXPECT_FALSE(warden_.busy());
}

TEST_F(warden_table, signals_go_to_the_command_while_it_lives) {
  EXPECT_EQ(at(0s, kill_policy::forward{SIGTERM}), "");
  running();
  EXPECT_EQ(at(1s, kill_policy::forward{SIGTERM}), "TERM");
  EXPECT_EQ(at(1s, kill_policy::forward{SIGUSR1}), "USR1");
  EXPECT_EQ(at(9s, kill_policy::at_risk{}), "TERM CONT");
  EXPECT_EQ(at(9s, kill_policy::forward{SIGINT}), "INT");
  EXPECT_EQ(at(9750ms, kill_policy::timer{}), "KILL");
  EXPECT_EQ(at(9750ms, kill_policy::forward{SIGTERM}), "");
}

TEST_F(warden_table, a_forwarded_signal_is_no_end_by_us) {
  running();
  EXPECT_EQ(at(1s, kill_policy::forward{SIGTERM}), "TERM");
  EXPECT_EQ(at(2s, kill_policy::command_ended{15, false}), "no-timer report(15,by-itself)");
}

TEST_F(warden_table, leftovers_get_term_then_kill) {
  running();
  EXPECT_EQ(at(1s, kill_policy::command_ended{0, true}), "TERM CONT timer@1500ms");
  EXPECT_TRUE(warden_.sweeping());
  EXPECT_EQ(at(1499ms, kill_policy::timer{}), "");
  EXPECT_EQ(at(1500ms, kill_policy::timer{}), "KILL timer@2500ms");
  EXPECT_EQ(at(1600ms, kill_policy::all_exited{}), "no-timer report(0,by-itself)");
}

TEST_F(warden_table, leftovers_of_a_terminated_command_have_its_deadline) {
  running();
  EXPECT_EQ(at(1s, kill_policy::terminate{}), "TERM");
  EXPECT_EQ(at(1s, kill_policy::command_ended{15, true}), "TERM CONT timer@9750ms");
  EXPECT_EQ(at(4s, kill_policy::renewed{t0 + 30s}), "timer@29750ms");
  EXPECT_EQ(at(5s, kill_policy::renewed{t0 + 7s}), "timer@6750ms");
  EXPECT_EQ(at(6s, kill_policy::lost{}), "KILL timer@7000ms");
  EXPECT_EQ(at(6s, kill_policy::renewed{t0 + 30s}), "");
}

TEST_F(warden_table, leftovers_of_a_signalled_command_have_ten_seconds_within_the_lease) {
  running();
  EXPECT_EQ(at(1s, kill_policy::forward{SIGTERM}), "TERM");
  EXPECT_EQ(at(1s, kill_policy::command_ended{15, true}), "TERM CONT timer@9750ms");
  EXPECT_EQ(at(4s, kill_policy::renewed{t0 + 30s}), "timer@11000ms");
}

TEST_F(warden_table, a_renewal_after_term_does_not_save_the_leftovers) {
  running();
  EXPECT_EQ(at(8s, kill_policy::at_risk{}), "TERM CONT");
  EXPECT_EQ(at(8s, kill_policy::command_ended{15, true}), "TERM CONT timer@9750ms");
  EXPECT_EQ(at(9s, kill_policy::renewed{t0 + 30s}), "");
}

TEST_F(warden_table, leftovers_that_obey) {
  running();
  EXPECT_EQ(at(1s, kill_policy::command_ended{0, true}), "TERM CONT timer@1500ms");
  EXPECT_EQ(at(1100ms, kill_policy::all_exited{}), "no-timer report(0,by-itself)");
}

TEST_F(warden_table, leftovers_do_not_outlive_the_lease_either) {
  running();
  EXPECT_EQ(at(9600ms, kill_policy::command_ended{0, true}), "TERM CONT timer@9750ms");
  EXPECT_EQ(at(9750ms, kill_policy::timer{}), "KILL timer@10750ms");
}

TEST_F(warden_table, leftovers_of_a_killed_command_are_killed_too) {
  running();
  EXPECT_EQ(at(2s, kill_policy::lost{}), "KILL");
  EXPECT_EQ(at(2100ms, kill_policy::command_ended{9, true}), "KILL timer@3100ms");
  EXPECT_EQ(at(2200ms, kill_policy::all_exited{}), "no-timer report(9,by-us)");
}

TEST_F(warden_table, a_loss_while_leftovers_tidy_up) {
  running();
  EXPECT_EQ(at(1s, kill_policy::command_ended{0, true}), "TERM CONT timer@1500ms");
  EXPECT_EQ(at(1100ms, kill_policy::lost{}), "KILL timer@2100ms");
  EXPECT_EQ(at(1150ms, kill_policy::lost{}), "");
  EXPECT_EQ(at(1200ms, kill_policy::all_exited{}), "no-timer report(0,by-itself)");
}

TEST_F(warden_table, zombies_that_nobody_collects_are_given_up) {
  running();
  EXPECT_EQ(at(1s, kill_policy::command_ended{0, true}), "TERM CONT timer@1500ms");
  EXPECT_EQ(at(1500ms, kill_policy::timer{}), "KILL timer@2500ms");
  EXPECT_EQ(at(2500ms, kill_policy::timer{}), "no-timer report(0,by-itself)");
}

TEST_F(warden_table, a_command_that_could_not_be_started) {
  running();
  EXPECT_EQ(at(0s, kill_policy::spawn_failed{}), "no-timer report(-,by-itself)");
}

TEST_F(warden_table, nothing_happens_while_nothing_runs) {
  EXPECT_EQ(at(0s, kill_policy::renewed{t0 + 5s}), "");
  EXPECT_EQ(at(0s, kill_policy::at_risk{}), "");
  EXPECT_EQ(at(0s, kill_policy::lost{}), "");
  EXPECT_EQ(at(0s, kill_policy::timer{}), "");
  EXPECT_EQ(at(0s, kill_policy::all_exited{}), "");
  EXPECT_EQ(at(0s, kill_policy::command_ended{0, false}), "");
  EXPECT_EQ(at(0s, kill_policy::spawn_failed{}), "");
}

TEST_F(warden_table, a_second_start_is_refused_and_a_later_one_begins_afresh) {
  running();
  EXPECT_EQ(at(1s, kill_policy::start{t0 + 20s}), "");
  EXPECT_EQ(at(2s, kill_policy::lost{}), "KILL");
  EXPECT_EQ(at(2s, kill_policy::command_ended{9, false}), "no-timer report(9,by-us)");
  EXPECT_EQ(at(3s, kill_policy::start{t0 + 12s}), "spawn timer@11750ms");
  EXPECT_EQ(at(4s, kill_policy::command_ended{0, false}), "no-timer report(0,by-itself)");
}

}  // namespace
}  // namespace zkr::cli
