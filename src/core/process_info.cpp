#include "core/process_info.hpp"

#include <sstream>

#include "core/files/whole_file.hpp"

namespace zkr::detail {

std::optional<process_info> read_process(pid_t pid) {
  // The format is "PID (NAME) STATE PARENT GROUP ...", and NAME may contain any character. See proc(5).
  const auto text = read_proc_file("/proc/" + std::to_string(pid) + "/stat");
  const auto open = text.find('(');
  const auto close = text.rfind(')');
  if (open == std::string::npos || close == std::string::npos) return std::nullopt;
  process_info process{.pid = pid, .name = text.substr(open + 1, close - open - 1)};
  std::istringstream fields(text.substr(close + 1));
  std::string state;
  std::string skipped;
  int threads = 0;
  fields >> state >> process.parent >> process.group;
  for (int number = 6; number < 20; ++number) fields >> skipped;
  fields >> threads >> skipped >> process.start_time;
  // The state is that of the main thread, which other threads can outlive.
  process.zombie = state == "Z" && threads <= 1;
  process.stopped = state == "T";
  return fields ? std::optional(process) : std::nullopt;
}

std::string read_proc_file(const std::string& path) { return read_whole_file(path).value_or(std::string()); }

}  // namespace zkr::detail
