#include "cli/common/signals.hpp"

#include <pthread.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cstdlib>

namespace zkr::cli {

inherited_signals inherited_signals::take_over() noexcept {
  inherited_signals found;
  pthread_sigmask(SIG_SETMASK, nullptr, &found.mask_);
  struct sigaction ours {};
  ours.sa_handler = SIG_IGN;
  sigaction(SIGPIPE, &ours, &found.pipe_);
  ours.sa_handler = SIG_DFL;  // inherited as ignored, waitpid() would find no child
  sigaction(SIGCHLD, &ours, &found.child_);
  ours.sa_handler = SIG_IGN;  // what we say goes out also while the command has the terminal
  sigaction(SIGTTOU, &ours, &found.output_);
  return found;
}

void inherited_signals::restore() const noexcept {
  sigaction(SIGPIPE, &pipe_, nullptr);
  sigaction(SIGCHLD, &child_, nullptr);
  sigaction(SIGTTOU, &output_, nullptr);
  pthread_sigmask(SIG_SETMASK, &mask_, nullptr);
}

namespace {

/// Takes what is pending, with what it does by default.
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
  let_through(SIGTSTP);
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGCONT) == 1;
}

bool is_termination_pending() noexcept {
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1 ||
         sigismember(&pending, SIGHUP) == 1 || sigismember(&pending, SIGQUIT) == 1;
}

void end_by(int signal) noexcept {
  raise(signal);
  let_through(signal);
}

signal_source::signal_source(std::initializer_list<int> wanted) {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : wanted) {
    // Linux delivers a blocked signal to a signalfd even where it is ignored.
    struct sigaction now {};
    sigaction(number, nullptr, &now);
    if (now.sa_handler != SIG_IGN) sigaddset(&set, number);
  }
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  fd_ = descriptor(signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK));
}

std::optional<int> signal_source::read() noexcept {
  signalfd_siginfo info{};
  if (::read(fd_.get(), &info, sizeof info) != static_cast<ssize_t>(sizeof info)) return std::nullopt;
  // An outer zkr forwards Ctrl-C as an ordinary signal.
  typed_ = info.ssi_code == SI_KERNEL || (info.ssi_signo == SIGINT && std::getenv("ZKR_NODE") != nullptr);
  return static_cast<int>(info.ssi_signo);
}

}  // namespace zkr::cli
