#include "cli/run/lent_terminal.hpp"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>

namespace zkr::cli {

lent_terminal::lent_terminal() noexcept
    : terminal_(::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)), tool_(getpgrp()) {}

pid_t lent_terminal::front() const noexcept { return exists() ? tcgetpgrp(terminal_.get()) : -1; }

bool lent_terminal::lend(pid_t group) noexcept {
  if (!tool_in_front()) return false;
  if (!lent_) tcgetattr(terminal_.get(), &modes_);
  lent_ = tcsetpgrp(terminal_.get(), group) == 0;
  borrower_ = group;
  return lent_;
}

void lent_terminal::take_back(bool restore_modes) noexcept {
  if (!lent_) return;
  lent_ = false;
  // The command may have passed the terminal on to another group of its own. All of those groups are empty by now.
  const pid_t foreground = front();
  if (foreground <= 0 || (foreground != borrower_ && (::kill(-foreground, 0) == 0 || errno != ESRCH))) return;
  tcsetpgrp(terminal_.get(), tool_);
  if (restore_modes) tcsetattr(terminal_.get(), TCSANOW, &modes_);
}

}  // namespace zkr::cli
