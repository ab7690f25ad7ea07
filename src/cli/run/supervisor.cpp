#include "cli/run/supervisor.hpp"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/runnable.hpp"
#include "cli/run/reaper_process.hpp"

namespace zkr::cli {

result<supervisor> supervisor::start(const std::vector<std::string>& command, const inherited_signals& for_command) {
  auto reaper = supervising_child::start([&](descriptor socket, descriptor all_clear) {
    run_reaper(std::move(socket), all_clear.get(), command, for_command);
  });
  if (!reaper) return reaper.error();
  return supervisor(std::move(*reaper));
}

void supervisor::send(const to_supervisor& packet, const std::string& tail) const {
  send_packet(fd(), &packet, sizeof packet, tail);
  reaper_.resume();  // in case both processes were stopped; the reaper then resumes the supervisor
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
  const auto packet = receive_packet(fd());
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
