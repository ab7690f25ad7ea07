#include "cli/run/supervisor.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/runnable.hpp"
#include "cli/run/reaper_process.hpp"

namespace zkr::cli {

result<supervisor> supervisor::start(const std::vector<std::string>& command, const inherited_signals& for_command) {
  int ends[2] = {-1, -1};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return error(errc::io_error, "socketpair", {}, std::strerror(errno));
  }
  descriptor ours(ends[0]);
  descriptor its(ends[1]);
  if (pipe2(ends, O_CLOEXEC) != 0) return error(errc::io_error, "pipe", {}, std::strerror(errno));
  descriptor all_clear(ends[0]);
  const descriptor all_clear_writer(ends[1]);
  const pid_t pid = fork();
  if (pid < 0) return error(errc::io_error, "fork", {}, std::strerror(errno));
  if (pid == 0) {
    ours.reset();
    all_clear.reset();
    run_reaper(std::move(its), all_clear_writer.get(), command, for_command);
  }
  return supervisor(std::move(ours), std::move(all_clear), pid);
}

supervisor::supervisor(supervisor&& other) noexcept
    : socket_(std::move(other.socket_)), all_clear_(std::move(other.all_clear_)), pid_(std::exchange(other.pid_, 0)) {}

supervisor::~supervisor() {
  if (pid_ == 0) return;
  socket_.reset();
  ::kill(pid_, SIGCONT);  // if it were stopped, we would wait for ever
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void supervisor::send(const to_supervisor& packet, const std::string& tail) const {
  send_packet(socket_.get(), &packet, sizeof packet, tail);
  ::kill(pid_, SIGCONT);  // in case both processes were stopped; the reaper then resumes the supervisor
}

void supervisor::run(time_point valid_until, const kill_policy::settings& settings, const environment& added) {
  std::string variables;
  for (const auto& [name, value] : added) variables.append(name).append("=").append(value).push_back('\0');
  send({.what = to_supervisor::kind::run, .valid_until = valid_until, .settings = settings}, variables);
}

void supervisor::renewed(time_point valid_until) {
  send({.what = to_supervisor::kind::renewed, .valid_until = valid_until});
}

void supervisor::at_risk() { send({.what = to_supervisor::kind::at_risk}); }

void supervisor::lost() { send({.what = to_supervisor::kind::lost}); }

void supervisor::forward(int signal, bool typed) {
  if (typed) typed_ = signal;
  send({.what = to_supervisor::kind::forward, .signal = signal});
}

std::optional<supervisor::report> supervisor::read() {
  const auto packet = receive_packet(socket_.get());
  if (!packet) return std::nullopt;
  from_supervisor head{};
  report next;
  if (packet->size() != sizeof head) return next;  // the socket was closed without a last report
  std::memcpy(&head, packet->data(), sizeof head);
  next.pid = head.pid;
  switch (head.what) {
    case from_supervisor::kind::started: next.what = report::kind::started; break;
    case from_supervisor::kind::survivors: next.what = report::kind::survivors; break;
    case from_supervisor::kind::vanished: next.what = report::kind::vanished; break;
    case from_supervisor::kind::stopped:
      next.what = report::kind::stopped;
      next.signal = head.wait_status;
      break;
    case from_supervisor::kind::ended: {
      next.what = report::kind::ended;
      if (head.has_status) next.wait_status = head.wait_status;
      next.ended_by_us = head.ended_by_us;
      next.cut_off = head.cut_off;
      const int last = head.has_status && WIFSIGNALED(head.wait_status) ? WTERMSIG(head.wait_status) : 0;
      const bool interrupted = (last == SIGINT || last == SIGQUIT) && (head.had_terminal || last == typed_);
      interrupted_by_ = interrupted ? last : 0;
      break;
    }
  }
  return next;
}

void supervisor::stop_like(const report& command) {
  if (stop_group()) return;  // SIGCONT is the next signal that we read
  // Our process group is orphaned, so no shell could resume it. A command that needs the terminal gets a hangup.
  forward(command.signal == SIGTSTP ? SIGCONT : SIGHUP);
}

void supervisor::end_like_command() const noexcept {
  if (interrupted_by_ == 0) return;
  const int signal = interrupted_by_;
  if (typed_ != signal) ::kill(0, signal);
  end_by(signal);
}

int with_supervisor(const std::vector<std::string>& command, const inherited_signals& for_command,
                    const std::function<int(supervisor*)>& work) {
  if (command.empty()) return work(nullptr);
  if (const int problem = check_runnable(command.front()); problem != exit_status::ok) return problem;
  auto runner = supervisor::start(command, for_command);  // before the library starts threads and opens sockets
  if (!runner) return complain(runner.error());
  const int status = work(&*runner);
  runner->end_like_command();
  return status;
}

}  // namespace zkr::cli
