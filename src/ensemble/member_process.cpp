#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <sstream>
#include <thread>

#include "core/ascii.hpp"
#include "core/atomic_file.hpp"
#include "core/descriptor.hpp"
#include "core/process_info.hpp"
#include "ensemble/ensemble_member.hpp"

// Starts and stops the server of a member. ensemble_member.cpp handles its files.
namespace zkr::testing {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

constexpr std::string_view member_class = "org.apache.zookeeper.server.quorum.QuorumPeerMain";

error process_error(const fs::path& file, std::string_view what) {
  return error(errc::io_error, "ensemble", file.string(), std::string(what));
}

/// Finds a member's process by its arguments.
std::optional<pid_t> process_with(const fs::path& zoo_cfg) {
  const auto arguments = '\0' + std::string(member_class) + '\0' + zoo_cfg.string() + '\0';
  std::error_code none;
  for (fs::directory_iterator one("/proc", none); !none && one != fs::directory_iterator(); one.increment(none)) {
    const auto name = one->path().filename().string();
    const auto pid = detail::parse_number<pid_t>(name);
    if (!pid) continue;
    if (detail::read_proc_file(one->path() / "cmdline").find(arguments) != std::string::npos) return pid;
  }
  return std::nullopt;
}

class folder_lock {
 public:
  explicit folder_lock(const fs::path& folder) : fd_(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    while (fd_ && ::flock(fd_.get(), LOCK_EX) != 0 && errno == EINTR) continue;
  }

 private:
  detail::descriptor fd_;
};

/// Returns the inode, which distinguishes a directory from its copy, and survives a rename.
ino_t inode_of(const fs::path& folder) {
  struct stat found {};
  return ::stat(folder.c_str(), &found) == 0 ? found.st_ino : 0;
}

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

std::vector<std::string> member_flags(const ensemble_member& member) {
  const member_config& config = member.config();
  std::vector<std::string> flags{
      // Resends election messages at least once per second. By default, a peer's restart can go unnoticed for a minute.
      "-Dzookeeper.fastleader.maxNotificationInterval=1000", "-Dorg.slf4j.simpleLogger.showDateTime=true",
      "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX"};
  if (member.needs_data_to_vote()) flags.emplace_back("-Dzookeeper.db.autocreate=false");
  const auto is_on = [&config](const char* key) { return detail::ascii_lower(config.value(key)) == "true"; };
  // With TLS between servers, closing the socket of a stalled peer can block, and so delay the leader's pings. That delay
  // can give a lock two holders (docs/design/beliefs.md). These flags move the close to another thread.
  if (is_on("sslQuorum") || is_on("portUnification")) {
    flags.insert(flags.end(),
                 {"-Dzookeeper.leader.closeSocketAsync=true", "-Dzookeeper.learner.closeSocketAsync=true"});
  }
  // The user can add Java options through JVMFLAGS, as with Apache's start script.
  const char* const variable = std::getenv("JVMFLAGS");
  std::istringstream words(variable == nullptr ? "" : variable);
  const std::chrono::milliseconds tick(std::strtol(config.value("tickTime").c_str(), nullptr, 10));
  const std::vector<std::string> given(std::istream_iterator<std::string>(words), {});
  const auto is_collector = [](const std::string& flag) {
    const auto names = {"Serial", "Parallel", "ParallelOld", "ParNew", "ConcMarkSweep",
                        "G1",     "Z",        "Shenandoah",  "Epsilon"};
    return std::any_of(names.begin(), names.end(),
                       [&](const char* name) { return flag == fmt::format("-XX:+Use{}GC", name); });
  };
  const bool has_collector = std::any_of(given.begin(), given.end(), is_collector);
  if (has_collector) flags.emplace_back("-XX:-UseSerialGC");  // Java rejects two garbage collectors.
  if (tick > 0ms && tick < shortest_untuned_tick) {
    // These flags shorten Java's pauses. The first two make Java tolerate -XX:+UseZGC: Java 8 lacks ZGC, and Java 11 treats
    // it as experimental. TieredStopAtLevel=4 enables the optimizing compiler, which speeds up the snapshot that a new
    // leader takes. PerfDisableSharedMem keeps a busy disk from prolonging a pause.
    flags.insert(flags.end(), {"-XX:+IgnoreUnrecognizedVMOptions", "-XX:+UnlockExperimentalVMOptions",
                               "-XX:TieredStopAtLevel=4", "-XX:+PerfDisableSharedMem"});
    if (!has_collector) flags.insert(flags.end(), {"-XX:-UseSerialGC", "-XX:+UseZGC"});
  }
  flags.insert(flags.end(), given.begin(), given.end());
  return flags;
}

}  // namespace

std::optional<pid_t> ensemble_member::process() const {
  std::ifstream fields(folder_ / "pid");
  pid_t pid = 0;
  std::uint64_t started = 0;
  if (!(fields >> pid >> started) || pid <= 1) return std::nullopt;
  if (ino_t owner = 0; fields >> owner && owner != inode_of(folder_)) return std::nullopt;
  return is_running(pid, started) ? std::optional(pid) : std::nullopt;
}

result<void> ensemble_member::start(const apache_installation& with) const {
  const folder_lock alone(folder_);
  if (process()) return {};
  if (auto prepared = prepare_directories(); !prepared) return prepared;
  const auto started = with.start(std::string(member_class), folder_ / "zoo.cfg", member_flags(*this), log(), space_);
  if (!started) return started.error();
  const pid_t pid = *started;
  const auto facts = detail::read_process(pid);
  // The file is replaced atomically, because other processes may be reading it.
  const detail::atomic_file_options options{.suffix = ".new", .owner_only = false, .sync = detail::file_sync::none};
  if (facts) {
    const auto failure = detail::replace_file(
        folder_ / "pid", fmt::format("{} {} {}\n", pid, facts->start_time, inode_of(folder_)), options);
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
  const folder_lock alone(folder_);
  if (process()) return {};  // Another process has just started the member.
  return terminate_server(folder_, process_with(folder_ / "zoo.cfg"), timeout);
}

}  // namespace zkr::testing
