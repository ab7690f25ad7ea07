#include "cli/supervisor/lent_terminal.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "cli/supervisor/supervisor_process.hpp"

namespace zkr::cli {
namespace {

constexpr duration neighbour_interval = std::chrono::milliseconds(100);

}  // namespace

lent_terminal::lent_terminal() noexcept
    : terminal_(::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)), tool_(getpgrp()) {}

pid_t lent_terminal::front() const noexcept { return exists() ? tcgetpgrp(terminal_.get()) : -1; }

std::optional<pid_t> lent_terminal::job_front() const {
  const pid_t group = front();
  return group == tool_ || (group > 0 && is_supervised_from(tool_, group)) ? std::optional(group) : std::nullopt;
}

bool lent_terminal::lend(pid_t group) noexcept { return hand_over(tool_, group); }

bool lent_terminal::claim(pid_t group) {
  const auto from = job_front();
  return from && hand_over(*from, group);
}

bool lent_terminal::hand_over(pid_t from, pid_t to) noexcept {
  if (!lent_) tcgetattr(terminal_.get(), &modes_);
  // Check the foreground group immediately before changing it. The user's shell may have taken the terminal back meanwhile, and a
  // shell exits if it loses its terminal.
  if (front() != from) return false;
  lent_ = tcsetpgrp(terminal_.get(), to) == 0;
  borrower_ = to;
  return lent_;
}

void lent_terminal::take_back(bool restore_modes) noexcept {
  if (!lent_) return;
  lent_ = false;
  // Take the terminal only from the command's group, or from an empty group. The command may have passed the terminal to another
  // group of its own, but all its processes have exited. So any other non-empty group belongs to another job.
  const pid_t foreground = front();
  if (foreground <= 0 || (foreground != borrower_ && (::kill(-foreground, 0) == 0 || errno != ESRCH))) return;
  tcsetpgrp(terminal_.get(), tool_);
  if (restore_modes) tcsetattr(terminal_.get(), TCSANOW, &modes_);
}

bool is_whole_shell_job() noexcept {
  const auto is_piped = [](int stream) {
    struct stat about {};
    return ::fstat(stream, &about) == 0 && (S_ISFIFO(about.st_mode) || S_ISSOCK(about.st_mode));
  };
  return getpgrp() == getpid() && !is_piped(STDOUT_FILENO) && !is_piped(STDERR_FILENO);
}

void stopped_neighbours::note_request() {
  if (!terminal_) terminal_.emplace();
  // If a script in the same process group runs the tool, the script has stopped too, and the user's shell is about to
  // take the terminal. Delay the first attempt in that case, to avoid a race with the shell.
  const bool has_script = getpgid(getppid()) == getpgrp();
  next_try_ = std::min(next_try_, boot_clock::now() + (has_script ? neighbour_interval : duration::zero()));
}

time_point stopped_neighbours::resume() {
  if (boot_clock::now() >= next_try_) resume_now();
  return next_try_;
}

void stopped_neighbours::resume_now() {
  if (!terminal_ || next_try_ == no_deadline) return;
  const bool has_terminal = terminal_->tool_in_front() || terminal_->claim(terminal_->tool_group());
  if (has_terminal) ::kill(0, SIGCONT);
  next_try_ = has_terminal || terminal_->front() < 0 ? no_deadline : boot_clock::now() + neighbour_interval;
}

}  // namespace zkr::cli
