#include "cli/common/signals.hpp"

#include <pthread.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "cli/common/exit_status.hpp"

namespace zkr::cli {
namespace {

struct signal_rule {
  int number;
  signal_role role;
  unsigned handled_while;  ///< A set of activities.
  std::string_view name;   ///< Empty if --stop-signal does not accept the signal.
};

template <typename... Activities>
constexpr unsigned during(Activities... all) {
  return (static_cast<unsigned>(all) | ...);
}
constexpr unsigned every_activity = ~0U;

constexpr signal_rule signal_rules[] = {
    {SIGTERM, signal_role::stop, every_activity, "TERM"},
    {SIGINT, signal_role::stop, every_activity, "INT"},
    {SIGHUP, signal_role::stop_or_reload, every_activity, "HUP"},
    {SIGQUIT, signal_role::stop_or_reload, ~during(activity::changing), "QUIT"},
    {SIGUSR1, signal_role::other, during(activity::supervising), "USR1"},
    {SIGUSR2, signal_role::other, during(activity::supervising), "USR2"},
    {SIGWINCH, signal_role::other, during(activity::displaying), "WINCH"},
    {SIGTSTP, signal_role::other, during(activity::displaying, activity::supervising), ""},
    {SIGTTIN, signal_role::other, during(activity::supervising), ""},
    {SIGTTOU, signal_role::other, during(activity::supervising), ""},
    {SIGCONT, signal_role::other, during(activity::supervising), ""},
};

std::atomic<bool> has_read_ctrl_c = false;
std::atomic<bool> is_ctrl_c_accepted = false;

bool adopts_orphans() noexcept {
  int is_subreaper = 0;
  return getpid() == 1 || (prctl(PR_GET_CHILD_SUBREAPER, &is_subreaper) == 0 && is_subreaper != 0);
}

}  // namespace

signal_role role_of(int signal) noexcept {
  for (const auto& rule : signal_rules) {
    if (rule.number == signal) return rule.role;
  }
  return signal_role::other;
}

std::optional<int> parse_stop_signal(std::string_view text) {
  std::string name(text);
  for (char& one : name) one = static_cast<char>(std::toupper(static_cast<unsigned char>(one)));
  if (name.starts_with("SIG")) name.erase(0, 3);
  for (const auto& rule : signal_rules) {
    if (!rule.name.empty() && (name == rule.name || text == std::to_string(rule.number))) return rule.number;
  }
  return std::nullopt;
}

std::string_view stop_signal_name(int signal) {
  for (const auto& rule : signal_rules) {
    if (rule.number == signal) return rule.name;
  }
  return {};
}

void keep_exit_statuses() noexcept { ::signal(SIGCHLD, SIG_DFL); }

inherited_signals inherited_signals::take_over() noexcept {
  inherited_signals found;
  // With SIGTTOU blocked, the tool can print messages while the command has the terminal. Ignoring SIGTTOU would allow that
  // too, but would discard the signal. The tool needs it to learn that a pager in its own pipeline wants the terminal.
  sigset_t output;
  sigemptyset(&output);
  sigaddset(&output, SIGTTOU);
  pthread_sigmask(SIG_BLOCK, &output, &found.mask_);
  struct sigaction ours {};
  ours.sa_handler = SIG_IGN;
  sigaction(SIGPIPE, &ours, &found.pipe_);
  ours.sa_handler = SIG_DFL;  // If SIGCHLD stayed ignored, waitpid() would find no child.
  sigaction(SIGCHLD, &ours, &found.child_);
  if (adopts_orphans()) {
    ours.sa_handler = SIG_DFL;
    ours.sa_flags = SA_NOCLDWAIT;
    sigaction(SIGCHLD, &ours, nullptr);
    while (waitpid(-1, nullptr, WNOHANG) > 0) continue;  // children of a script that started the tool with exec
  }
  return found;
}

void inherited_signals::restore() const noexcept {
  sigaction(SIGPIPE, &pipe_, nullptr);
  sigaction(SIGCHLD, &child_, nullptr);
  sigset_t mask = mask_;
  // The command must be able to receive the signal of --stop-signal. That signal may have been inherited as ignored, because a
  // shell script starts its background jobs with SIGINT and SIGQUIT ignored.
  if (stop_signal != SIGTERM) {
    ::signal(stop_signal, SIG_DFL);
    sigdelset(&mask, stop_signal);
  }
  pthread_sigmask(SIG_SETMASK, &mask, nullptr);
}

namespace {

/// Unblocks a signal briefly, so that its default action runs if it is pending.
void let_through(int signal) noexcept {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, signal);
  pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

}  // namespace

bool stop_group(int signal) noexcept {
  ::kill(0, signal);
  let_through(signal);
  sigset_t pending;
  sigpending(&pending);
  // A pending SIGCONT shows that the group was stopped and then continued. A pending SIGTTIN or SIGTTOU shows the same, because
  // the kernel discards the SIGCONT when it sends one of these to a group that tries to use the terminal.
  return std::ranges::any_of(std::array{SIGCONT, SIGTTIN, SIGTTOU},
                             [&pending](int number) { return sigismember(&pending, number) == 1; });
}

bool is_termination_pending() noexcept {
  sigset_t pending;
  sigpending(&pending);
  return std::ranges::any_of(signal_rules, [&pending](const signal_rule& rule) {
    return rule.role != signal_role::other && sigismember(&pending, rule.number) == 1;
  });
}

void end_by(int signal) noexcept {
  raise(signal);
  let_through(signal);
}

void accept_ctrl_c() noexcept { is_ctrl_c_accepted = true; }

int final_status(int status) {
  if (is_ctrl_c_accepted) return status;
  if (is_termination_pending()) {  // The signal arrived during the last step of the work.
    for (signal_source late(activity::changing); late.read();) continue;
  }
  if (!has_read_ctrl_c) return status;
  std::fflush(stdout);
  end_by(SIGINT);
  return exit_status::signalled + SIGINT;  // PID 1 cannot end by its own signal
}

signal_source::signal_source(activity doing) {
  sigset_t set;
  sigemptyset(&set);
  for (const auto& rule : signal_rules) {
    if ((rule.handled_while & during(doing)) == 0) continue;
    // Leave out a signal that is ignored, as under nohup. If it were blocked, Linux would deliver it to the signalfd anyway.
    struct sigaction now {};
    sigaction(rule.number, nullptr, &now);
    if (now.sa_handler != SIG_IGN) sigaddset(&set, rule.number);
  }
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  fd_ = detail::descriptor(signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK));
}

std::optional<int> signal_source::read() noexcept {
  signalfd_siginfo info{};
  if (::read(fd_.get(), &info, sizeof info) != static_cast<ssize_t>(sizeof info)) return std::nullopt;
  // If ZKR_NODE is set, this process runs under another zkr. That zkr forwards Ctrl-C as SIGINT, so SIGINT counts as typed.
  typed_ = info.ssi_code == SI_KERNEL || (info.ssi_signo == SIGINT && std::getenv("ZKR_NODE") != nullptr);
  if (typed_ && info.ssi_signo == SIGINT) has_read_ctrl_c = true;
  return static_cast<int>(info.ssi_signo);
}

}  // namespace zkr::cli
