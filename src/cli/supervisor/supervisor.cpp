#include "cli/supervisor/supervisor.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "cli/common/exit_status.hpp"
#include "cli/common/signals.hpp"
#include "cli/supervisor/descendants.hpp"
#include "cli/supervisor/lent_terminal.hpp"
#include "cli/supervisor/reaper_process.hpp"
#include "cli/supervisor/supervisor_process.hpp"

namespace zkr::cli {
namespace {

error input_error() { return error(errc::io_error, "prepare the command's standard input", {}, std::strerror(errno)); }

/// Returns the signal with which the terminal has ended a command, or 0. Many programs catch it and exit with 128 + N.
int terminal_signal(int wait_status) {
  const int signal =
      WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status) - exit_status::signalled;
  return signal == SIGINT || signal == SIGQUIT || signal == SIGHUP ? signal : 0;
}

/// Asks an outer zkr for the terminal. That zkr runs this process inside its COMMAND, at any depth, and is in the foreground
/// group `front`. This process gets SIGCONT in reply. Stopping this process would also make the outer zkr lend the terminal, but
/// a stop does harm if it comes too late. @return false if there is no such zkr.
bool ask_outer_tool(pid_t front) {
  auto outer = outer_tool_of(getpgrp());
  while (outer && outer->group != front) outer = outer_tool_of(outer->group);
  if (outer) ::kill(outer->supervisor_pid, SIGCONT);
  return outer.has_value();
}

}  // namespace

result<std::pair<detail::descriptor, detail::descriptor>> packet_socket_pair() {
  int ends[2] = {-1, -1};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return error(errc::io_error, "socketpair", {},
                 errno == EMFILE ? "too many open files; raise the limit with ulimit -n" : std::strerror(errno));
  }
  return std::pair(detail::descriptor(ends[0]), detail::descriptor(ends[1]));
}

result<supervising_child> supervising_child::start(const main_function& body) {
  auto sockets = packet_socket_pair();
  if (!sockets) return sockets.error();
  int ends[2] = {-1, -1};
  if (pipe2(ends, O_CLOEXEC) != 0) return error(errc::io_error, "pipe", {}, std::strerror(errno));
  detail::descriptor reader(ends[0]);
  detail::descriptor writer(ends[1]);
  const pid_t pid = fork();
  if (pid < 0) return error(errc::io_error, "fork", {}, std::strerror(errno));
  if (pid == 0) {
    keep_exit_statuses();
    // Close the descriptors that exec would close. If this child kept a copy of another child's socket, the other child
    // would not notice the tool's exit.
    for (int fd = STDERR_FILENO + 1; fd < writer.get(); ++fd) {
      if (fd != sockets->second.get() && fcntl(fd, F_GETFD) == FD_CLOEXEC) close(fd);
    }
    body(std::move(sockets->second), std::move(writer));
    _exit(0);
  }
  return supervising_child(std::move(sockets->first), std::move(reader), pid);
}

supervising_child::supervising_child(supervising_child&& other) noexcept
    : socket_(std::move(other.socket_)),
      all_clear_(std::move(other.all_clear_)),
      pid_(std::exchange(other.pid_, 0)),
      wait_ms_(other.wait_ms_) {}

supervising_child::~supervising_child() {
  if (pid_ == 0) return;
  socket_.reset();
  resume();  // A stopped child would never exit.
  if (pollfd cleared{all_clear_.get(), POLLIN, 0}; wait_ms_ >= 0 && poll(&cleared, 1, wait_ms_) == 0) return;
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void supervising_child::resume() const noexcept {
  if (pid_ != 0) ::kill(pid_, SIGCONT);
}

result<supervisor> supervisor::start(const std::vector<std::string>& command, const inherited_signals& for_command,
                                     command_kind kind) {
  if (kind == command_kind::fed) {
    // Standard input becomes a file in memory. The supervisor and every command inherit it, together with its offset.
    const detail::descriptor file(memfd_create("zkr-input", MFD_CLOEXEC));
    if (!file || dup2(file.get(), STDIN_FILENO) != STDIN_FILENO) return input_error();
  }
  auto reaper = supervising_child::start([&](detail::descriptor socket, detail::descriptor all_clear) {
    // Close the health check's inherited descriptors. A check that cannot be killed would otherwise keep --session-file locked.
    for (int fd = STDERR_FILENO + 1; kind == command_kind::probe && fd < all_clear.get(); ++fd) {
      if (fd != socket.get()) close(fd);
    }
    run_reaper(std::move(socket), all_clear.get(), {command, for_command, kind});
  });
  if (!reaper) return reaper.error();
  // A health check runs under no lock, so the tool may exit before the check has died.
  if (kind == command_kind::probe) reaper->limit_wait(2000);
  return supervisor(std::move(*reaper), kind);
}

void supervisor::send(const to_supervisor& packet, const std::string& tail) const {
  send_packet(fd(), &packet, sizeof packet, tail);
  reaper_.resume();  // in case both processes were stopped; the reaper then resumes the supervisor
}

void supervisor::run(time_point valid_until, const kill_policy::settings& settings, const environment& added) {
  std::string variables;
  for (const auto& [name, value] : added) variables.append(value ? name + "=" + *value : name).push_back('\0');
  send({.what = to_supervisor::kind::run, .valid_until = valid_until, .settings = settings}, variables);
}

void supervisor::renewed(time_point valid_until) {
  send({.what = to_supervisor::kind::renewed, .valid_until = valid_until});
}

void supervisor::at_risk() { send({.what = to_supervisor::kind::at_risk}); }

void supervisor::lost() { send({.what = to_supervisor::kind::lost}); }

void supervisor::terminate() { send({.what = to_supervisor::kind::terminate}); }

void supervisor::forward(int signal, bool typed) {
  if (typed) typed_ = signal;
  send({.what = to_supervisor::kind::forward, .signal = signal});
}

void supervisor::recall_terminal() const { send({.what = to_supervisor::kind::recall_terminal}); }

std::optional<supervisor::report> supervisor::read() {
  const auto packet = receive_packet(fd());
  if (!packet) return std::nullopt;
  from_supervisor head{};
  if (packet->size() != sizeof head) return report{};  // the socket was closed without a last report
  std::memcpy(&head, packet->data(), sizeof head);
  report next{.what = head.what, .pid = head.pid, .ended_by_us = head.ended_by_us, .cut_off = head.cut_off};
  if (head.what == report::kind::stopped) next.signal = head.wait_status;
  if (head.what != report::kind::ended) return next;
  if (head.has_status) next.wait_status = head.wait_status;
  next.exec_failed = head.exec_failed;
  const int last = terminal_signal(head.wait_status);
  next.signal = head.had_terminal || last == typed_ ? last : 0;
  const bool was_interrupted = WIFSIGNALED(head.wait_status) && last != SIGHUP && kind_ != command_kind::editor;
  interrupted_by_ = was_interrupted ? next.signal : 0;
  return next;
}

void supervisor::stop_like(const report& command) {
  if (command.signal != SIGTSTP) {
    // The command needs the terminal. Read the foreground group again, because it may have changed since the report.
    const lent_terminal terminal;
    const pid_t front = terminal.front();
    if (front == command.pid || terminal.job_in_front()) {
      raise(SIGCONT);  // The tool's main loop forwards this signal to the command, as it does after `fg`.
      return;
    }
    if (ask_outer_tool(front)) return;
    if (const auto process = read_process(command.pid); process && !process->stopped) return;
  }
  if (stop_group(command.signal == SIGTSTP ? SIGTSTP : SIGTTIN)) return;  // The main loop then continues the command.
  // Our process group is orphaned, so no shell could resume it. A command that needs the terminal gets a hangup.
  forward(command.signal == SIGTSTP ? SIGCONT : SIGHUP);
}

void supervisor::end_like_command() const noexcept {
  if (interrupted_by_ == 0) return;
  const int signal = interrupted_by_;
  if (typed_ != signal) ::kill(0, signal);
  end_by(signal);
}

result<void> set_command_input(std::string_view data) {
  errno = ENOSPC;  // the reason for a short write
  const bool is_set = ftruncate(STDIN_FILENO, 0) == 0 &&
                      pwrite(STDIN_FILENO, data.data(), data.size(), 0) == std::ssize(data) &&
                      lseek(STDIN_FILENO, 0, SEEK_SET) == 0;
  return is_set ? result<void>() : input_error();
}

}  // namespace zkr::cli
