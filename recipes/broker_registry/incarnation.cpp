#include <signal.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <fstream>
#include <sstream>

#include "recipes/broker_registry/broker_record.hpp"

namespace zkr::recipes {
namespace {

std::string first_line(const std::string& file) {
  std::ifstream in(file);
  std::string line;
  std::getline(in, line);
  return line;
}

std::string link_target(const char* file) {
  std::array<char, 64> target{};
  const auto length = ::readlink(file, target.data(), target.size());
  return length > 0 && static_cast<std::size_t>(length) < target.size()
             ? std::string(target.data(), static_cast<std::size_t>(length))
             : std::string();
}

/// Returns field 22 of /proc/PID/stat, or 0 if it cannot be read. Field 2, the program's name, may contain any
/// character.
std::int64_t start_time_of(const std::string& pid) {
  const auto line = first_line("/proc/" + pid + "/stat");
  const auto name_end = line.rfind(')');
  if (name_end == std::string::npos) return 0;
  std::istringstream fields(line.substr(name_end + 1));
  std::string skipped;
  constexpr int fields_between = 19;  // fields 3 to 21
  for (int i = 0; i < fields_between; ++i) fields >> skipped;
  std::int64_t ticks = 0;
  fields >> ticks;
  return fields ? ticks : 0;
}

}  // namespace

incarnation this_incarnation(duration session_timeout) {
  utsname about{};
  return {first_line("/proc/sys/kernel/random/boot_id"),
          ::uname(&about) == 0 ? about.nodename : "",
          link_target("/proc/self/ns/pid"),
          ::getpid(),
          start_time_of("self"),
          std::chrono::duration_cast<std::chrono::milliseconds>(session_timeout)};
}

bool proven_dead(const incarnation& other, const incarnation& ours) {
  const bool known = !other.boot_id.empty() && !other.pid_namespace.empty() && other.pid > 0 && other.start_time > 0;
  const bool here =
      other.boot_id == ours.boot_id && other.host == ours.host && other.pid_namespace == ours.pid_namespace;
  if (!known || !here) return false;
  // Use kill() first, because /proc may hide other users' processes (hidepid).
  if (::kill(static_cast<pid_t>(other.pid), 0) != 0 && errno == ESRCH) return true;
  const auto started = start_time_of(std::to_string(other.pid));
  return started != 0 && started != other.start_time;
}

}  // namespace zkr::recipes
