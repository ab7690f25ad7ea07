#include "cli/common/runnable.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string_view>

#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

/// Returns 0 if `file` is an executable file, and otherwise the error of exec.
int exec_error(const std::string& file) {
  struct stat found {};
  if (access(file.c_str(), X_OK) != 0 || stat(file.c_str(), &found) != 0) return errno;
  return S_ISREG(found.st_mode) ? 0 : EACCES;
}

/// Returns the program in a script's `#!` line, or an empty string.
std::string interpreter_of(const std::string& file) {
  std::string head(256, '\0');  // Linux reads no more
  std::ifstream(file, std::ios::binary).read(head.data(), std::ssize(head));
  if (!head.starts_with("#!")) return {};
  const auto start = std::min(head.find_first_not_of(" \t", 2), head.size());
  return head.substr(start, head.find_first_of(std::string_view(" \t\n\0", 4), start) - start);
}

/// Returns 0 if execvp would run `program`, and otherwise its error. `culprit` then names the file at fault.
int search_error(const std::string& program, std::string& culprit) {
  int problem = ENOENT;
  culprit = program;
  const auto runs = [&](const std::string& file) {
    int found = exec_error(file);
    if (const auto interpreter = found == 0 ? interpreter_of(file) : ""; !interpreter.empty()) {
      found = exec_error(interpreter);
      if (found != 0) culprit = fmt::format("{}: its interpreter {}", program, interpreter);
    }
    if (found != 0 && found != ENOENT && found != ENOTDIR) problem = found;
    return found == 0;
  };
  if (program.find('/') != std::string::npos) {
    if (runs(program)) return 0;
  } else {
    const char* path = std::getenv("PATH");
    std::string_view rest = path != nullptr ? path : "/bin:/usr/bin";
    for (;;) {
      const auto colon = rest.find(':');
      const auto folder = rest.substr(0, colon);
      if (runs(folder.empty() ? program : fmt::format("{}/{}", folder, program))) return 0;
      if (colon == std::string_view::npos) break;
      rest.remove_prefix(colon + 1);
    }
  }
  return problem;
}

}  // namespace

bool is_runnable(const std::string& program) {
  std::string culprit;
  return search_error(program, culprit) == 0;
}

int check_runnable(const std::string& program) {
  std::string culprit;
  const int problem = search_error(program, culprit);
  if (problem == 0) return exit_status::ok;
  print_message("cannot run the command: {}: {}", printable(culprit), platform::error_text(problem));
  return problem == ENOENT ? exit_status::no_such_command : exit_status::cannot_run;
}

int exit_status_of(int wait_status) {
  return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : exit_status::signalled + WTERMSIG(wait_status);
}

}  // namespace zkr::cli
