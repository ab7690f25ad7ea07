#include "cli/run/health_check.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string_view>
#include <system_error>

#include "cli/common/text.hpp"

namespace zkr::cli {
namespace {

/// Starts `/bin/sh -c command` in the process group `group`, or in a new one if that is 0. Its standard input is `input`, or
/// /dev/null if that is -1. @return 0 or an error number.
int spawn_check(std::string command, std::vector<std::string> added, pid_t group, int input, pid_t& pid) {
  std::vector<char*> variables;
  for (char** one = environ; *one != nullptr; ++one) {
    const std::string_view entry(*one);
    const auto name = entry.substr(0, entry.find('=') + 1);
    const bool is_ours = name == "ZKR_FENCING_TOKEN=" || std::any_of(added.begin(), added.end(), [&](const auto& own) {
                           return own.starts_with(name);
                         });
    if (!is_ours) variables.push_back(*one);
  }
  for (auto& one : added) variables.push_back(one.data());
  variables.push_back(nullptr);
  std::string shell = "/bin/sh";
  std::string flag = "-c";
  char* const arguments[] = {shell.data(), flag.data(), command.data(), nullptr};

  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  if (input >= 0) {
    posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  } else {
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
#if __GLIBC_PREREQ(2, 34)
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);  // such as the lock of --session-file
#endif
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setpgroup(&attributes, group);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const int problem = posix_spawn(&pid, shell.c_str(), &files, &attributes, arguments, variables.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return problem;
}

/// The process group of one run. Its leader kills the group when a pipe closes, so that no check outlives a killed tool.
class check_group {
 public:
  check_group() {
    int ends[2] = {-1, -1};
    if (pipe2(ends, O_CLOEXEC) != 0) {
      problem_ = errno;
      return;
    }
    const descriptor read_end(ends[0]);
    write_end_ = descriptor(ends[1]);
    problem_ = spawn_check("read line; kill -9 0", {}, 0, read_end.get(), leader_);
  }
  check_group(const check_group&) = delete;
  check_group& operator=(const check_group&) = delete;
  ~check_group() {
    if (problem_ != 0) return;
    kill(-leader_, SIGKILL);
    while (waitpid(leader_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }

  /// @return 0 or an error number.
  int spawn(const std::string& command, std::vector<std::string> added, pid_t& pid) const {
    return problem_ != 0 ? problem_ : spawn_check(command, std::move(added), leader_, -1, pid);
  }

 private:
  descriptor write_end_;
  pid_t leader_ = 0;
  int problem_ = 0;
};

/// Leaves the process a zombie, so that its ID is not reused.
bool check_has_exited(pid_t pid) {
  siginfo_t info{};
  return waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

}  // namespace

health_check::health_check(health_check_settings settings, std::vector<std::string> environment,
                           std::function<void()> changed)
    : settings_(std::move(settings)),
      environment_(std::move(environment)),
      changed_(std::move(changed)),
      wake_(eventfd(0, EFD_CLOEXEC)),
      thread_([this] { run(); }) {}

health_check::~health_check() {
  stopping_.store(true);
  eventfd_write(wake_.get(), 1);
  thread_.join();
}

void health_check::run() {
  bool has_complained = false;
  for (int failures = 0; !stopping_.load(); wait(-1, settings_.interval)) {
    const auto problem = run_once();
    if (stopping_.load()) return;
    failures = problem ? std::min(failures + 1, settings_.failures) : 0;
    const bool is_healthy = !problem || (healthy() && failures < settings_.failures);
    if (std::exchange(has_complained, !is_healthy) == is_healthy) {
      fmt::print(stderr, "zkr: the health check {}\n",
                 problem ? *problem + ", so this process does not take part in the election" : "passes now");
    }
    if (healthy_.exchange(is_healthy) != is_healthy) changed_();
  }
}

std::optional<std::string> health_check::run_once() const {
  auto added = environment_;
  if (const auto token = token_.load(); token != 0) added.push_back(fmt::format("ZKR_FENCING_TOKEN={}", token));
  pid_t pid = 0;
  const check_group group;  // at the end, it kills what the command has left running
  if (const int problem = group.spawn(settings_.command, std::move(added), pid); problem != 0) {
    return "could not be started: " + std::generic_category().message(problem);
  }
  const descriptor process(static_cast<int>(syscall(SYS_pidfd_open, pid, 0)));
  const auto deadline = deadline_after(boot_clock::now(), settings_.timeout);
  while (!check_has_exited(pid) && !stopping_.load() && boot_clock::now() < deadline) {
    wait(process.get(), process ? deadline - boot_clock::now() : std::chrono::milliseconds(10));
  }
  const bool has_exited = check_has_exited(pid);
  kill(pid, SIGKILL);
  int status = 0;
  while (waitpid(pid, &status, 0) < 0) {
    if (errno != EINTR) return "could not be waited for: " + std::generic_category().message(errno);
  }
  if (!has_exited) return fmt::format("did not finish within {}", format_duration(settings_.timeout));
  if (WIFSIGNALED(status)) return fmt::format("was killed by signal {}", WTERMSIG(status));
  if (WEXITSTATUS(status) != 0) return fmt::format("exited with status {}", WEXITSTATUS(status));
  return std::nullopt;
}

void health_check::wait(int fd, duration span) const {
  pollfd polled[] = {{wake_.get(), POLLIN, 0}, {fd, POLLIN, 0}};
  const auto limited = std::clamp<duration>(span, duration::zero(), std::chrono::hours(24));
  poll(polled, 2, static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(limited).count()));
}

}  // namespace zkr::cli
