#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iterator>
#include <sstream>
#include <thread>

#include "core/atomic_file.hpp"
#include "core/descriptor.hpp"
#include "core/process_info.hpp"
#include "ensemble/ensemble_member.hpp"

// Starts and stops the server of a member. ensemble_member.cpp handles its files.
namespace zkr::testing {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

constexpr std::array jars{"/usr/share/java/zookeeper.jar", "/usr/share/java/slf4j-api.jar",
                          "/usr/share/java/slf4j-simple.jar"};
constexpr std::string_view member_class = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
constexpr const char* how_to_install = "install the Debian packages zookeeper and default-jre-headless";

error process_error(const fs::path& file, std::string_view what) {
  return error(errc::io_error, "ensemble", file.string(), std::string(what));
}

/// Finds a member's process by its arguments.
std::optional<pid_t> process_with(const fs::path& zoo_cfg) {
  const auto arguments = '\0' + std::string(member_class) + '\0' + zoo_cfg.string() + '\0';
  std::error_code none;
  for (fs::directory_iterator one("/proc", none); !none && one != fs::directory_iterator(); one.increment(none)) {
    const auto name = one->path().filename().string();
    pid_t pid = 0;
    const auto [end, problem] = std::from_chars(name.data(), name.data() + name.size(), pid);
    if (problem != std::errc() || end != name.data() + name.size()) continue;
    if (detail::read_proc_file(one->path() / "cmdline").find(arguments) != std::string::npos) return pid;
  }
  return std::nullopt;
}

/// Holds an exclusive flock on a directory.
class folder_lock {
 public:
  explicit folder_lock(const fs::path& folder) : fd_(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    while (fd_ && ::flock(fd_.get(), LOCK_EX) != 0 && errno == EINTR) continue;
  }

 private:
  detail::descriptor fd_;
};

bool is_running(pid_t pid, std::uint64_t start_time) {
  const auto facts = detail::read_process(pid);
  if (!facts || facts->start_time != start_time) return false;
  if (facts->zombie) ::waitpid(pid, nullptr, WNOHANG);  // It may be a child of this process.
  return !facts->zombie;
}

/// Sends SIGTERM, and SIGKILL after `timeout`. Succeeds only if the process has exited.
result<void> terminate_server(const fs::path& folder, std::optional<pid_t> pid, std::chrono::milliseconds timeout) {
  const auto facts = pid ? detail::read_process(*pid) : std::nullopt;
  if (!facts) return {};
  const auto exits_within = [&facts](std::chrono::milliseconds limit) {
    const auto until = std::chrono::steady_clock::now() + limit;
    while (is_running(facts->pid, facts->start_time)) {
      if (std::chrono::steady_clock::now() >= until) return false;
      std::this_thread::sleep_for(20ms);
    }
    return true;
  };
  const auto still_running = [&](std::string_view more) {
    return process_error(folder, fmt::format("the server (PID {}) is still running{}", facts->pid, more));
  };
  if (::kill(facts->pid, SIGTERM) != 0 && errno == EPERM) return still_running("; stop it as the user who started it");
  ::kill(facts->pid, SIGCONT);
  if (exits_within(timeout)) return {};
  ::kill(facts->pid, SIGKILL);
  if (exits_within(10s)) return {};
  return still_running(" 10s after SIGKILL; check its disk");
}

std::vector<std::string> member_flags() {
  std::vector<std::string> flags{
      // A server that comes back is noticed within a second, and not after up to a minute.
      "-Dzookeeper.fastleader.maxNotificationInterval=1000", "-Dorg.slf4j.simpleLogger.showDateTime=true",
      "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX"};
  // Apache's start script knows this variable too.
  if (const char* more = std::getenv("JVMFLAGS")) {
    std::istringstream words(more);
    flags.insert(flags.end(), std::istream_iterator<std::string>(words), {});
  }
  return flags;
}

}  // namespace

bool apache_installed() {
  const auto there = [](const char* file) { return fs::exists(file); };
  return std::all_of(jars.begin(), jars.end(), there) && there("/usr/bin/java");
}

result<pid_t> start_apache(const std::string& main_class, const fs::path& configuration,
                           const std::vector<std::string>& flags, const fs::path& log, const std::string& space) {
  if (!apache_installed())
    return process_error({}, fmt::format("Apache ZooKeeper is not installed; {}", how_to_install));
  std::string class_path;
  for (const auto* jar : jars) class_path.append(class_path.empty() ? "" : ":").append(jar);
  class_path += ":/usr/share/java/netty-codec.jar";  // TLS needs it, and zookeeper.jar does not name it
  // Apache keeps several copies of its last 500 transactions in memory, and each can have 1 MB.
  std::vector<std::string> words{"java", "-Xmx2g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"};
  words.insert(words.end(), flags.begin(), flags.end());
  if (!space.empty()) words.insert(words.begin(), {"ip", "netns", "exec", space});
  words.insert(words.end(), {"-cp", class_path, main_class, configuration.string()});
  std::vector<char*> raw;
  raw.reserve(words.size() + 1);
  for (auto& one : words) raw.push_back(one.data());
  raw.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&files, 1, log.c_str(), O_CREAT | O_WRONLY | O_APPEND, 0600);
  posix_spawn_file_actions_adddup2(&files, 1, 2);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
  pid_t pid = -1;
  const int problem = ::posix_spawnp(&pid, raw.front(), &files, &attributes, raw.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (problem != 0) return process_error(log, fmt::format("cannot start java: {}", std::strerror(problem)));
  return pid;
}

std::optional<pid_t> ensemble_member::process() const {
  std::ifstream fields(folder_ / "pid");
  pid_t pid = 0;
  std::uint64_t started = 0;
  if (!(fields >> pid >> started) || pid <= 1) return std::nullopt;
  return is_running(pid, started) ? std::optional(pid) : std::nullopt;
}

result<void> ensemble_member::start() const {
  const folder_lock alone(folder_);
  if (process()) return {};
  const auto started = start_apache(std::string(member_class), folder_ / "zoo.cfg", member_flags(), log(), space_);
  if (!started) return started.error();
  const pid_t pid = *started;
  const auto facts = detail::read_process(pid);
  // Whole or not at all: others may be reading it.
  const detail::atomic_file_options options{.suffix = ".new", .owner_only = false, .sync = detail::file_sync::none};
  if (facts) {
    const auto failure = detail::replace_file(folder_ / "pid", fmt::format("{} {}\n", pid, facts->start_time), options);
    if (!failure) return {};
  }
  ::kill(pid, SIGKILL);
  ::waitpid(pid, nullptr, 0);
  return process_error(folder_ / "pid", "cannot write the file");
}

void ensemble_member::signal(int number) const {
  if (const auto pid = process()) ::kill(*pid, number);
}

result<void> ensemble_member::stop(std::chrono::milliseconds timeout) const {
  if (auto stopped = terminate_server(folder_, process(), timeout); !stopped) return stopped;
  std::error_code ignored;
  fs::remove(folder_ / "pid", ignored);
  return stop_stray(timeout);
}

result<void> ensemble_member::stop_stray(std::chrono::milliseconds timeout) const {
  return terminate_server(folder_, process_with(folder_ / "zoo.cfg"), timeout);
}

}  // namespace zkr::testing
