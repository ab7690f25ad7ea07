#include "cli/supervisor/reaper_process.hpp"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "cli/common/text.hpp"
#include "cli/supervisor/descendants.hpp"
#include "cli/supervisor/lent_terminal.hpp"
#include "cli/supervisor/supervisor_messages.hpp"
#include "cli/supervisor/supervisor_process.hpp"

namespace zkr::cli {
namespace {

/// @return true if the supervisor exited normally, in which case it has sent its last report.
bool wait_for_supervisor(pid_t supervisor) {
  for (int status = 0;;) {
    if (waitpid(supervisor, &status, WUNTRACED) < 0) {
      if (errno != EINTR) return false;
    } else if (WIFSTOPPED(status)) {
      ::kill(supervisor, SIGCONT);  // a stopped supervisor would let the command outlive its lease
    } else {
      return status == 0;
    }
  }
}

/// Returns when no descendant is left.
void kill_orphans(int socket) {
  const auto lookup = best_child_lookup();
  const auto report_at = boot_clock::now() + kill_policy::settings().give_up;
  sigset_t child_exited;
  sigemptyset(&child_exited);
  sigaddset(&child_exited, SIGCHLD);
  for (bool reported = false;;) {
    while (waitpid(-1, nullptr, WNOHANG | __WALL) > 0) {
    }
    if (!has_children()) return;
    kill_descendants(lookup);
    if (boot_clock::now() >= report_at && !std::exchange(reported, true)) report_survivors(socket);
    const timespec pause{0, (reported ? survivor_kill_interval_ms : kill_interval_ms) * 1'000'000L};
    sigtimedwait(&child_exited, nullptr, &pause);
  }
}

}  // namespace

void run_reaper(detail::descriptor socket, int all_clear, const command_spec& command) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);    // The supervisor inherits this mask; only the tool forwards signals.
  if (!command.may_use_terminal()) setsid();  // opening /dev/tty then fails; a read from it would stop the command
  lent_terminal terminal;                     // must be created while we are still in the tool's process group
  setpgid(0, 0);                              // Ctrl-Z, or a SIGKILL for the tool's group, must not reach us
  prctl(PR_SET_NAME, "zkr-reaper");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const pid_t self = getpid();
  const pid_t supervisor = fork();
  if (supervisor == 0) run_supervisor(std::move(socket), all_clear, self, terminal, command);
  if (supervisor < 0) print_message("cannot start the supervisor process: {}", std::strerror(errno));
  if (supervisor < 0 || !wait_for_supervisor(supervisor)) {
    kill_orphans(socket.get());
    report_all_clear(all_clear);
    notify_tool(socket.get(), {.what = from_supervisor::kind::vanished});
  }
  _exit(0);
}

}  // namespace zkr::cli
