#include "cli/supervisor/descendants.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <charconv>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <sstream>

#include "core/descriptor.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

/// Returns the entries of a directory whose names are numbers: processes or threads.
std::vector<pid_t> numbered_entries(const std::string& directory) {
  std::vector<pid_t> numbers;
  std::error_code failed;
  for (std::filesystem::directory_iterator entry(directory, failed), end; !failed && entry != end;
       entry.increment(failed)) {
    const auto name = entry->path().filename().string();
    pid_t number = 0;
    if (std::from_chars(name.data(), name.data() + name.size(), number).ec == std::errc()) numbers.push_back(number);
  }
  return numbers;
}

bool still_exists(const process_info& process) {
  const auto now = read_process(process.pid);
  return now && now->start_time == process.start_time;
}

/// False if /proc is not mounted, or shows the PIDs of another PID namespace.
bool proc_shows_our_pids() {
  std::error_code failed;
  return std::filesystem::read_symlink("/proc/self", failed) == fmt::to_string(getpid());
}

bool has_child(idtype_t kind, pid_t id) noexcept {
  siginfo_t ignored{};
  return waitid(kind, static_cast<id_t>(id), &ignored, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0;
}

/// Signals `pid` if it is a child of this process, and returns whether it is. The signal cannot hit another process,
/// because a child's PID is not reused until this process reaps the child.
bool signal_child(pid_t pid, int signal) noexcept {
  if (!has_child(P_PID, pid)) return false;
  ::kill(pid, signal);
  return true;
}

/// Lists the children of a process. The list may be out of date, so the caller has to verify each entry.
class child_index {
 public:
  explicit child_index(child_lookup lookup) : lookup_(lookup) {
    if (lookup != child_lookup::scan) return;
    for (const pid_t pid : numbered_entries("/proc")) {
      if (const auto process = read_process(pid)) scanned_[process->parent].push_back(pid);
    }
  }

  [[nodiscard]] std::vector<pid_t> children_of(pid_t parent) {
    if (lookup_ == child_lookup::scan) return scanned_[parent];
    std::vector<pid_t> children;
    for (const pid_t thread : numbered_entries(fmt::format("/proc/{}/task", parent))) {
      std::istringstream listed(detail::read_proc_file(fmt::format("/proc/{}/task/{}/children", parent, thread)));
      for (pid_t child = 0; listed >> child;) children.push_back(child);
    }
    return children;
  }

 private:
  child_lookup lookup_;
  std::map<pid_t, std::vector<pid_t>> scanned_;
};

std::vector<process_info> walk_descendants(child_index& index) {
  const pid_t self = getpid();
  std::vector<process_info> found;
  std::set<pid_t> seen;
  const auto add_children = [&](const process_info& parent) {
    for (const pid_t pid : index.children_of(parent.pid)) {
      auto child = read_process(pid);
      // /proc identifies the child's parent only by PID. If `parent` still exists after that read, the PID really meant `parent`,
      // and not an unrelated process that has reused the PID.
      const bool ours = child && (child->parent == self || (child->parent == parent.pid && still_exists(parent)));
      if (ours && seen.insert(pid).second) found.push_back(*std::move(child));
    }
  };
  add_children({.pid = self});
  for (std::size_t next = 0; next < found.size();) add_children(process_info(found[next++]));  // a copy: `found` grows
  return found;
}

}  // namespace

bool supports_subreapers() noexcept {
  int current = 0;
  prctl(PR_GET_CHILD_SUBREAPER, &current);
  return prctl(PR_SET_CHILD_SUBREAPER, static_cast<unsigned long>(current)) == 0;
}

child_lookup best_child_lookup() {
  return ::access("/proc/thread-self/children", R_OK) == 0 ? child_lookup::children_files : child_lookup::scan;
}

std::vector<process_info> list_descendants(child_lookup lookup) {
  if (!proc_shows_our_pids()) return {};
  child_index index(lookup);
  return walk_descendants(index);
}

// Compares both the target and the mode of the links /proc/PID/fd/2. The mode shows how the file was opened, and so tells two
// uses of /dev/null apart: a daemon opens it for reading and writing, whereas a shell's `2>` opens it only for writing.
bool may_share_standard_error(pid_t process) {
  std::error_code failed;
  const auto describe = [&failed](pid_t one) {
    const auto link = fmt::format("/proc/{}/fd/2", one);
    const auto mode = std::filesystem::symlink_status(link, failed).permissions();
    return std::pair(mode, std::filesystem::read_symlink(link, failed));
  };
  const auto own = describe(getpid());
  const auto other = describe(process);
  return failed ? failed == std::errc::permission_denied : own == other;
}

void signal_process(const process_info& process, int signal) {
  if (signal_child(process.pid, signal)) return;
  // An open /proc/PID directory is a pidfd: it refers to one process, even after the PID was reused. Before Linux 5.1, a
  // pidfd cannot be signalled. The process is then killed later, when its parent has died and it has become our child.
  const detail::descriptor handle(
      ::open(fmt::format("/proc/{}", process.pid).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (handle && still_exists(process)) platform::signal_pidfd(handle.get(), signal);
}

void kill_descendants(child_lookup lookup) {
  if (!proc_shows_our_pids()) return;
  child_index index(lookup);
  // Kill our own children first, which is quick because their PIDs need no verification. Speed matters if a process forks and
  // exits in a loop: each new process becomes our child, but would be gone by the end of a walk through /proc.
  for (const pid_t child : index.children_of(getpid())) signal_child(child, SIGKILL);
  for (const auto& process : walk_descendants(index)) signal_process(process, SIGKILL);
}

bool has_children() noexcept { return has_child(P_ALL, 0); }

bool has_child_in_group(pid_t group) noexcept { return group > 0 && has_child(P_PGID, group); }

}  // namespace zkr::cli
