#include "cli/supervisor/supervisor_process.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <utility>

#include "cli/supervisor/descendants.hpp"
#include "cli/supervisor/supervisor_messages.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

/// If the exited child `command` was setsid(1), returns the process that setsid(1) has forked, which is our child by now.
/// setsid(1) forks and exits at once if it leads a process group, as every command does: a group leader cannot start a session.
std::optional<pid_t> forked_by_setsid(pid_t command, child_lookup lookup) {
  const auto exited = read_process(command);
  if (!exited || exited->name != "setsid") return std::nullopt;
  auto forked = list_descendants(lookup);
  std::erase_if(forked, [command](const process_info& process) {
    const bool detaches = process.group == process.pid || process.name == "setsid";
    return process.pid == command || process.parent != getpid() || !detaches;
  });
  const auto oldest = std::min_element(forked.begin(), forked.end(), [](const auto& a, const auto& b) {
    return std::pair(a.start_time, a.pid) < std::pair(b.start_time, b.pid);
  });
  return oldest == forked.end() ? std::nullopt : std::optional(oldest->pid);
}

constexpr const char* supervisor_name = "zkr-supervisor";
/// How often the supervisor looks for a descendant that is waiting for the terminal, or that is still working.
constexpr int descendants_interval_ms = 100;
/// How long the supervisor waits for a successful command's background processes before it reports the wait.
constexpr duration silent_work_time = std::chrono::seconds(3);
/// A wrapper such as su(1) may stop itself just after the supervisor has sent SIGCONT. The supervisor watches for such a stop for
/// this long.
constexpr duration late_stop_window = std::chrono::seconds(2);

/// If this zkr runs inside the COMMAND of another zkr, appends that zkr's znode, ZKR_NODE, to ZKR_OUTER_NODES. Call it
/// before ZKR_NODE is replaced. A line feed separates the paths, because no path can contain one.
void remember_outer_node() {
  const char* const node = std::getenv("ZKR_NODE");
  if (node == nullptr) return;
  const char* const outer = std::getenv("ZKR_OUTER_NODES");
  setenv("ZKR_OUTER_NODES", (outer != nullptr ? std::string(outer) + '\n' + node : node).c_str(), 1);
}

class supervisor_loop {
 public:
  supervisor_loop(detail::descriptor socket, pid_t reaper, lent_terminal& terminal, const command_spec& command)
      : socket_(std::move(socket)), reaper_(reaper), terminal_(terminal), command_(command) {
    sigset_t wanted;
    sigemptyset(&wanted);
    sigaddset(&wanted, SIGCHLD);
    sigaddset(&wanted, SIGCONT);
    signal_fd_ = detail::descriptor(signalfd(-1, &wanted, SFD_CLOEXEC | SFD_NONBLOCK));
    timer_fd_ = detail::descriptor(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK));
    if (int ends[2] = {-1, -1}; pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0) {
      exec_failures_ = detail::descriptor(ends[0]);
      exec_failure_writer_ = detail::descriptor(ends[1]);
    }
    prctl(PR_SET_NAME, supervisor_name);
    prctl(PR_SET_CHILD_SUBREAPER, 1);  // the command's orphans become our children, so none can escape
    prctl(PR_SET_PDEATHSIG, SIGCONT);  // wakes us when the reaper dies, even if we are stopped
    setpgid(0, 0);                     // a signal for the reaper's group must not hit both of us
  }

  /// @return false if poll() has failed. The reaper then has to kill the command's processes.
  bool run() {
    for (;;) {
      if (!reaper_gone_ && getppid() != reaper_) {
        reaper_gone_ = true;
        feed(kill_policy::lost{});
      }
      if (job_) check_job();
      if (!job_ && (tool_gone_ || reaper_gone_)) break;
      pollfd polled[] = {
          {timer_fd_.get(), POLLIN, 0}, {signal_fd_.get(), POLLIN, 0}, {tool_gone_ ? -1 : socket_.get(), POLLIN, 0}};
      if (poll(polled, 3, poll_timeout_ms()) < 0 && errno != EINTR) return false;
      if (polled[0].revents != 0) on_timer();
      while (polled[2].revents != 0 && on_packet()) {
      }
      for (signalfd_siginfo info{}; ::read(signal_fd_.get(), &info, sizeof info) > 0;) {
      }
    }
    if (reaper_gone_) notify_tool(socket_.get(), {.what = from_supervisor::kind::vanished});
    return true;
  }

 private:
  /// One run of the command, from the tool's request until no descendant is left.
  struct job {
    pid_t pid = 0;                                          ///< Also the ID of the command's process group.
    std::optional<int> wait_status = {};                    ///< Set when the command has been reaped.
    std::optional<kill_policy::report> result = {};         ///< Held back while descendants remain.
    std::optional<std::vector<process_info>> cut_off = {};  ///< The leftovers to report as terminated.
    bool group_terminated = false;                          ///< The command's process group has received SIGTERM.
    /// The command has received a --stop-signal other than SIGTERM, such as SIGINT. Its exit then does not indicate Ctrl-C.
    bool got_stop_signal = false;
    bool stopped = false;
    bool paused = false;    ///< The command is suspended with the tool, which decides when it continues.
    bool spared = false;    ///< An editor has exited by itself, so the job does not wait for its leftovers.
    bool recalled = false;  ///< Another process of the shell job wants the terminal, so SIGCONT does not lend it again.
    bool all_stopped = false;  ///< We have sent SIGSTOP to every process.
    time_point late_stops_until{};
    std::optional<time_point> report_work_at = {};  ///< When to report background processes that outlast the command.
    bool killing = false;
    bool survivors_reported = false;
  };

  [[nodiscard]] int poll_timeout_ms() const {
    if (!job_) return -1;
    if (job_->killing) return job_->survivors_reported ? survivor_kill_interval_ms : kill_interval_ms;
    return may_await_terminal() || may_stop_late() || policy_.follows_work() ? descendants_interval_ms : -1;
  }

  void feed(const kill_policy::event& event) {
    for (const auto& action : policy_.on(event, boot_clock::now())) {
      if (std::holds_alternative<kill_policy::spawn>(action)) {
        spawn();
      } else if (const auto* signal = std::get_if<kill_policy::send_signal>(&action)) {
        send_signal(signal->signal);
      } else if (const auto* timer = std::get_if<kill_policy::set_timer>(&action)) {
        set_timer(timer->at);
      } else if (const auto* result = std::get_if<kill_policy::report>(&action)) {
        job_->result = *result;
      }
    }
  }

  /// Runs each time that poll() has returned.
  void check_job() {
    reap_children();
    if (policy_.follows_work() && has_children()) follow_work();
    if (job_->spared || !has_children()) {
      feed(kill_policy::all_exited{});
      if (job_->result) finish_job();
    } else if (job_->killing) {
      kill_descendants(lookup_);
      feed(kill_policy::timer{});
      if (job_->result && !std::exchange(job_->survivors_reported, true)) report_survivors(socket_.get());
    } else if (!continue_late_wrappers() && may_await_terminal() && terminal_.tool_in_front()) {
      lend_to_stopped_descendant();
    }
  }

  /// Checks whether the command has left processes that are not daemons. A process in another session counts as a daemon.
  /// (Another process group is not enough, because timeout(1) and `set -m` create groups.) But su(1) starts a session too. So a
  /// process is not a daemon if its session's leader has exited and the process still has our standard error, which a daemon
  /// would have closed.
  void follow_work() {
    const auto all = list_descendants(lookup_);
    const auto work = std::ranges::find_if(all, [&](const process_info& one) {
      const pid_t session = getsid(one.pid);
      if (one.zombie || session < 0) return false;
      if (session == getsid(0) || session == job_->pid) return true;  // setsid(1) makes the command a session leader.
      const auto leads = [session](const process_info& other) { return other.pid == session && !other.zombie; };
      return std::ranges::none_of(all, leads) && may_share_standard_error(one.pid);
    });
    const bool remains = work != all.end() || has_child_in_group(job_->pid);  // works without /proc
    feed(kill_policy::work_seen{remains});
    if (!remains) return;
    const auto now = boot_clock::now();
    if (!job_->report_work_at) {
      job_->report_work_at = now + silent_work_time;
      // Take the terminal back so that Ctrl-C reaches the tool, because the background processes of a script ignore SIGINT.
      terminal_.take_back(false);
    } else if (now >= *job_->report_work_at) {
      job_->report_work_at = no_deadline;
      notify_tool(socket_.get(), {.what = from_supervisor::kind::working, .pid = work != all.end() ? work->pid : 0});
    }
  }

  [[nodiscard]] bool may_await_terminal() const {
    return command_.may_use_terminal() && terminal_.exists() && !job_->paused;
  }

  [[nodiscard]] bool may_stop_late() const { return !job_->paused && boot_clock::now() < job_->late_stops_until; }

  /// Sends SIGCONT to wrappers such as su(1). A wrapper stops itself when it learns that its child has stopped. That can happen
  /// after the supervisor has already sent SIGCONT to both. @return true if every stopped process was such a parent.
  bool continue_late_wrappers() {
    if (!may_stop_late()) return false;
    const auto all = list_descendants(lookup_);
    auto stopped = all;
    std::erase_if(stopped, [](const process_info& one) { return !one.stopped; });
    const auto is_parent = [&all](const process_info& one) {
      return std::ranges::find(all, one.pid, &process_info::parent) != all.end();
    };
    if (stopped.empty() || !std::ranges::all_of(stopped, is_parent)) return false;
    for (const auto& one : stopped) signal_process(one, SIGCONT);
    job_->stopped = false;
    return true;
  }

  /// Whether a process group of the command is in the foreground.
  [[nodiscard]] bool has_terminal() const {
    const auto is_in_front = [front = terminal_.front()](const process_info& one) { return one.group == front; };
    return terminal_.lent() && std::ranges::any_of(list_descendants(lookup_), is_in_front);
  }

  /// Lends the terminal to a stopped descendant. The kernel reports a stop only to the parent, and a wrapper such as
  /// timeout(1) or su(1) does not stop with its child. So on_stop() never learns that the child needs the terminal.
  void lend_to_stopped_descendant() {
    const auto is_stopped = [this](const process_info& one) { return one.stopped && one.pid != job_->pid; };
    if (std::ranges::none_of(list_descendants(lookup_), is_stopped) || !terminal_.lend(job_->pid)) return;
    job_->stopped = job_->recalled = false;
    signal_group(SIGCONT);
  }

  void finish_job() {
    const int cut_short_by = job_->result->work_ended_by;
    const auto status = cut_short_by != 0 ? W_EXITCODE(0, cut_short_by) : job_->wait_status;
    char byte = 0;
    const from_supervisor packet{.what = from_supervisor::kind::ended,
                                 .pid = job_->pid,
                                 .wait_status = status.value_or(0),
                                 .has_status = status.has_value(),
                                 .exec_failed = ::read(exec_failures_.get(), &byte, 1) == 1,
                                 .ended_by_us = job_->result->ended_by_us,
                                 .had_terminal = terminal_.lent() && !job_->got_stop_signal,
                                 .cut_off = job_->cut_off.has_value()};
    terminal_.take_back(packet.ended_by_us || !status || WIFSIGNALED(*status));
    if (job_->cut_off) report_cut_off(*job_->cut_off);  // Print only now, so that a blocked write cannot delay SIGKILL.
    job_.reset();
    if (!reaper_gone_) notify_tool(socket_.get(), packet);
  }

  void send_signal(int signal) {
    const bool asks_to_exit = is_termination_request(signal);
    if (signal == SIGTERM && !policy_.sweeping()) {
      signal = command_.signals.stop_signal;
      job_->got_stop_signal = signal != SIGTERM;
    }
    const bool ends_leftovers = policy_.sweeping() && (signal == SIGTERM || signal == SIGKILL);
    if (ends_leftovers && command_.kind != command_kind::probe) note_cut_off(signal);
    if (signal == SIGKILL) {
      signal_group(SIGKILL);
      job_->killing = true;  // check_job() kills the other descendants
      return;
    }
    // If the command had the terminal when it was stopped, lend it the terminal again before it continues.
    if (signal == SIGCONT && terminal_.lent() && !job_->recalled) terminal_.lend(job_->pid);
    // While the command runs, signals other than SIGSTOP and SIGCONT go only to its own process group. Programs such as
    // timeout(1) forward SIGTERM to their children in other groups, which would otherwise receive it twice.
    const bool is_for_all = signal == SIGSTOP || signal == SIGCONT || (signal == SIGTERM && policy_.sweeping());
    // List the processes before sending the signal. A signal handler may start new processes for its cleanup, and those
    // must not get the signal.
    const auto others = is_for_all ? list_descendants(lookup_) : std::vector<process_info>();
    const bool is_repeated = signal == SIGTERM && is_for_all && job_->group_terminated;
    const bool group_signalled = is_repeated || signal_group(signal);
    if (signal == SIGTERM) job_->group_terminated = group_signalled;
    // If the command has moved to another process group, signal it by its PID.
    if (!is_for_all && !group_signalled && !job_->wait_status) ::kill(job_->pid, signal);
    for (const auto& process : others) {
      // The supervisor of a nested zkr keeps running, so that it kills its command when its own lease ends.
      if (signal == SIGSTOP && process.name == supervisor_name) continue;
      if (!group_signalled || process.group != job_->pid) signal_process(process, signal);
    }
    if (signal == SIGCONT) job_->stopped = false;
    if (signal == SIGCONT && std::exchange(job_->all_stopped, false))
      job_->late_stops_until = boot_clock::now() + late_stop_window;
    if (signal == SIGSTOP) job_->all_stopped = true;
    if (signal == SIGCONT || signal == SIGSTOP) job_->paused = signal == SIGSTOP;
    if (job_->stopped && asks_to_exit) send_signal(SIGCONT);  // a stopped process handles no signals
  }

  /// Remembers the leftover processes that are about to be terminated, for a message to the user. If the command was
  /// signalled or asked to exit, the user expects its leftovers to exit too, so they are reported only if they need SIGKILL.
  void note_cut_off(int signal) {
    const bool is_expected = WIFSIGNALED(job_->wait_status.value_or(0)) || policy_.asked_to_exit();
    if (job_->cut_off || job_->killing || (is_expected && signal != SIGKILL)) return;
    auto leftovers = list_descendants(lookup_);
    const bool running = std::any_of(leftovers.begin(), leftovers.end(), [](const auto& one) { return !one.zombie; });
    // The list is empty if /proc does not show the leftover processes.
    if (running || leftovers.empty()) job_->cut_off = std::move(leftovers);
  }

  /// @return false if the command's process group may no longer exist, in which case its ID may have been reused.
  bool signal_group(int signal) {
    if (!has_child_in_group(job_->pid)) return false;
    ::kill(-job_->pid, signal);
    return true;
  }

  /// The command was stopped, either because it tried to use the terminal or by a signal.
  void on_stop(int signal) {
    const bool wants_terminal = signal == SIGTTIN || signal == SIGTTOU;
    if (wants_terminal && terminal_.claim(job_->pid)) {
      job_->recalled = false;
      signal_group(SIGCONT);
      return;
    }
    if (signal == SIGSTOP && continue_late_wrappers()) return;
    job_->stopped = true;
    // su(1) and a nested zkr react to Ctrl-Z by stopping with SIGSTOP, and a shell's `suspend` uses that signal too.
    // Treat such a stop like SIGTSTP, so that the user's shell gets the terminal back.
    if (signal == SIGSTOP && !job_->paused && has_terminal()) signal = SIGTSTP;
    if (!command_.may_use_terminal() || (!wants_terminal && signal != SIGTSTP)) return;
    job_->paused = true;
    notify_tool(socket_.get(), {.what = from_supervisor::kind::stopped, .pid = job_->pid, .wait_status = signal});
  }

  /// @return false if no packet was waiting, or the tool has exited.
  bool on_packet() {
    const auto packet = receive_packet(socket_.get());
    if (!packet) return false;
    to_supervisor head{};
    if (packet->size() < sizeof head) {
      tool_gone_ = true;
      feed(kill_policy::lost{});
      return false;
    }
    std::memcpy(&head, packet->data(), sizeof head);
    switch (head.what) {
      case to_supervisor::kind::run:
        if (job_) break;
        job_ = job{};
        policy_ = kill_policy(head.settings);
        added_.assign(*packet, sizeof head, std::string::npos);
        feed(kill_policy::start{head.valid_until});
        break;
      case to_supervisor::kind::renewed: feed(kill_policy::renewed{head.valid_until}); break;
      case to_supervisor::kind::at_risk: feed(kill_policy::at_risk{}); break;
      case to_supervisor::kind::lost: feed(kill_policy::lost{}); break;
      case to_supervisor::kind::terminate: feed(kill_policy::terminate{}); break;
      case to_supervisor::kind::forward: feed(kill_policy::forward{head.signal}); break;
      case to_supervisor::kind::recall_terminal:
        if (job_) job_->recalled = true;
        break;
    }
    return true;
  }

  void on_timer() {
    std::uint64_t expirations = 0;
    [[maybe_unused]] const auto bytes = ::read(timer_fd_.get(), &expirations, sizeof expirations);
    feed(kill_policy::timer{});
  }

  void reap_children() {
    const bool was_running = !job_->wait_status;
    // Each child is inspected before it is reaped, because /proc forgets it afterwards.
    for (siginfo_t child{}; waitid(P_ALL, 0, &child, WEXITED | WSTOPPED | WNOHANG | WNOWAIT | __WALL) == 0;
         child = {}) {
      const pid_t pid = child.si_pid;
      if (pid == 0) break;
      const bool succeeded = child.si_code == CLD_EXITED && child.si_status == 0;
      if (pid == job_->pid && succeeded && !job_->wait_status && !policy_.asked_to_exit()) {
        job_->pid = forked_by_setsid(pid, lookup_).value_or(pid);  // the forked process is the command from now on
        if (job_->pid != pid)
          terminal_.take_back(false);  // The new command has no terminal, so the tool must forward Ctrl-C.
      }
      int status = 0;
      if (waitpid(pid, &status, WNOHANG | WUNTRACED | __WALL) <= 0 || pid != job_->pid || job_->wait_status) continue;
      if (WIFSTOPPED(status)) {
        on_stop(WSTOPSIG(status));
      } else {
        job_->wait_status = status;
      }
    }
    if (!was_running || !job_->wait_status) return;
    job_->spared = command_.kind == command_kind::editor && !policy_.asked_to_exit();
    const int status = *job_->wait_status;
    const bool has_sigint = WIFSIGNALED(status) ? WTERMSIG(status) == SIGINT : WEXITSTATUS(status) == exit_interrupted;
    feed(kill_policy::command_ended{status, !job_->spared && has_children(), has_sigint && terminal_.lent()});
  }

  void set_timer(time_point at) const {
    itimerspec when{};
    if (at != no_deadline) {
      const auto since = std::max(at.time_since_epoch(), duration(1));  // 0 would disarm the timer
      when.it_value.tv_sec = since.count() / 1'000'000'000;
      when.it_value.tv_nsec = since.count() % 1'000'000'000;
    }
    timerfd_settime(timer_fd_.get(), TFD_TIMER_ABSTIME, &when, nullptr);
  }

  void spawn() {
    const pid_t self = getpid();
    // A command normally gets the terminal when SIGTTIN or SIGTTOU stops it. Many password prompts ignore or catch
    // these signals, so editors and interactive commands get the terminal from the start.
    const bool gets_terminal = command_.kind == command_kind::editor ||
                               (command_.kind == command_kind::interactive && terminal_.tool_in_front());
    const pid_t pid = fork();
    if (pid == 0) become_command(self, gets_terminal);
    if (pid < 0) {
      print_start_error("cannot start a process", errno);
      feed(kill_policy::spawn_failed{});
      return;
    }
    setpgid(pid, pid);  // the child does the same, because either process may run first
    job_->pid = pid;
    if (gets_terminal) {
      siginfo_t stopped{};
      waitid(P_PID, static_cast<id_t>(pid), &stopped, WSTOPPED | WEXITED | WNOWAIT);
      terminal_.lend(pid);
      ::kill(pid, SIGCONT);
    }
    notify_tool(socket_.get(), {.what = from_supervisor::kind::started, .pid = pid});
  }

  /// Runs in the child. A failure here is reported like a failed command, with the exit statuses of a shell.
  [[noreturn]] void become_command(pid_t parent, bool gets_terminal) {
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(exit_killed);  // the parent died before the line above
    if (gets_terminal) raise(SIGSTOP);            // until spawn() has lent it the terminal
    // If the tool is in the background, it cannot lend the terminal, and a read from the terminal would stop the
    // command. The command then gets /dev/null as its standard input.
    const bool in_front = terminal_.front() == getpid() || terminal_.job_in_front();
    const bool inherits_input = command_.kind == command_kind::foreground || command_.kind == command_kind::interactive;
    const bool reads_in_background =
        inherits_input && isatty(STDIN_FILENO) == 1 && !in_front && !outer_tool_of(terminal_.tool_group());
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (reads_in_background || !command_.may_use_terminal()) dup2(null, STDIN_FILENO);
    if (command_.kind == command_kind::probe) dup2(null, STDOUT_FILENO);
    std::vector<char*> arguments;
    for (const auto& argument : command_.words) arguments.push_back(const_cast<char*>(argument.c_str()));
    arguments.push_back(nullptr);
    remember_outer_node();
    for (std::size_t at = 0; at < added_.size(); at += std::strlen(&added_[at]) + 1) putenv(&added_[at]);
    command_.signals.restore();
    // Restore the default action of SIGTTIN and SIGTTOU, which an interactive bash sets to "ignore" inside $(...). The
    // supervisor learns that the command needs the terminal only when one of these signals stops the command.
    for (const int asking : {SIGTTIN, SIGTTOU}) {
      if (in_front) std::signal(asking, SIG_DFL);
    }
    execvp(arguments[0], arguments.data());
    const int problem = errno;
    [[maybe_unused]] const auto written = ::write(exec_failure_writer_.get(), "!", 1);
    print_start_error(arguments[0], problem);
    _exit(problem == ENOENT ? exit_not_found : exit_not_run);
  }

  static void print_start_error(const char* what, int problem) {
    std::string line = "zkr: cannot run the command: ";
    line.append(what).append(": ").append(platform::error_text(problem)).append("\n");
    [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), line.size());
  }

  static constexpr int exit_interrupted = 130;
  static constexpr int exit_killed = 137;
  static constexpr int exit_not_run = 126;
  static constexpr int exit_not_found = 127;

  detail::descriptor socket_;
  detail::descriptor signal_fd_;
  detail::descriptor timer_fd_;
  // The child writes to this pipe if exec fails. Exit status 126 or 127 is no proof, because the command itself can return it.
  detail::descriptor exec_failures_;
  detail::descriptor exec_failure_writer_;
  const pid_t reaper_;
  lent_terminal& terminal_;
  const command_spec& command_;
  const child_lookup lookup_ = best_child_lookup();
  kill_policy policy_{kill_policy::settings{}};
  std::string added_;  // the changes to the environment, as in the `run` packet
  std::optional<job> job_;
  bool tool_gone_ = false;
  bool reaper_gone_ = false;
};

}  // namespace

std::optional<outer_tool> outer_tool_of(pid_t group) {
  const auto parent_of = [](const std::optional<process_info>& one) {
    return one ? read_process(one->parent) : std::nullopt;
  };
  const auto parent = parent_of(read_process(group));
  if (!parent || parent->name != supervisor_name) return std::nullopt;
  const auto tool = parent_of(parent_of(parent));  // the reaper is between the supervisor and the tool
  if (!tool) return std::nullopt;
  return outer_tool{.group = tool->group, .supervisor_pid = parent->pid};
}

bool is_supervised_from(pid_t tool_group, pid_t process) {
  for (auto one = read_process(process); one; one = read_process(one->parent)) {
    const auto outer = outer_tool_of(one->pid);
    if (outer && outer->group == tool_group) return true;
  }
  return false;
}

void run_supervisor(detail::descriptor socket, int all_clear, pid_t reaper, lent_terminal& terminal,
                    const command_spec& command) {
  supervisor_loop loop(std::move(socket), reaper, terminal, command);
  if (!loop.run()) _exit(1);
  report_all_clear(all_clear);
  _exit(0);
}

}  // namespace zkr::cli
