#include "cli/common/output.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <string_view>

#include "cli/common/signals.hpp"
#include "cli/files/temporary_directory.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

constexpr int stalled_reader_ms = 250;
std::atomic<bool> limits_stderr_waits = false;
std::atomic<bool> is_stderr_stalled = false;

/// Whether a write would return without blocking, even if only with an error.
bool takes_output(int fd, int timeout_ms) {
  pollfd polled{fd, POLLOUT, 0};
  return ::poll(&polled, 1, timeout_ms) != 0;
}

ssize_t write_if_possible(void* /*cookie*/, const char* text, std::size_t size) {
  if (limits_stderr_waits) is_stderr_stalled = !takes_output(STDERR_FILENO, is_stderr_stalled ? 0 : stalled_reader_ms);
  [[maybe_unused]] const auto written = is_stderr_stalled ? 0 : ::write(STDERR_FILENO, text, size);
  return static_cast<ssize_t>(size);
}

/// Returns why nothing can be written to `fd`, or nullptr. A read-only descriptor counts as closed, because main() replaces
/// each closed standard stream with a read-only /dev/null.
const char* stream_fault(int fd) {
  pollfd polled{fd, 0, 0};
  if ((::fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY || ::poll(&polled, 1, 0) > 0) return " was closed";
  struct stat file {};
  struct statvfs disk {};
  if (::fstat(fd, &file) != 0) return nullptr;
  if (S_ISCHR(file.st_mode) && ::write(fd, "", 0) < 0 && errno == ENOSPC) return " is full";
  const bool is_on_disk = S_ISREG(file.st_mode) && ::fstatvfs(fd, &disk) == 0 && disk.f_blocks > 0;
  return is_on_disk && disk.f_bavail == 0 ? " is on a full disk" : nullptr;
}

bool directory_exists(const std::string& path) {
  struct stat found {};
  return ::stat(path.c_str(), &found) == 0 ? found.st_nlink > 0 : errno != ENOENT && errno != ESTALE;
}

}  // namespace

void let_errors_be_lost() {
  cookie_io_functions_t functions{};
  functions.write = write_if_possible;
  std::FILE* const errors = ::fopencookie(nullptr, "w", functions);
  if (errors == nullptr) return;
  std::setvbuf(errors, nullptr, _IONBF, 0);
  platform::error_stream() = errors;
}

void limit_waits_for_stderr() noexcept { limits_stderr_waits = true; }

bool wait_for_output(time_point until) {
  const bool is_open = (::fcntl(STDOUT_FILENO, F_GETFL) & O_ACCMODE) != O_RDONLY;
  while (is_open && !takes_output(STDOUT_FILENO, stalled_reader_ms)) {
    if (is_termination_pending() || boot_clock::now() >= until) return false;
  }
  return true;
}

bool print_line(std::string line, time_point until) {
  line += '\n';
  for (std::string_view rest = line; !rest.empty();) {
    if (!wait_for_output(until)) return false;
    const auto written = ::write(STDOUT_FILENO, rest.data(), rest.size());
    if (written < 0 && errno != EINTR && errno != EAGAIN) return false;
    if (written > 0) rest.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

host_fault_check::host_fault_check() : had_temporary_directory_(directory_exists(temporary_directory())) {}

std::optional<std::string> host_fault_check::fault() const {
  if (const char* const why = stream_fault(STDOUT_FILENO)) return std::string("standard output") + why;
  if (const char* const why = stream_fault(STDERR_FILENO)) return std::string("standard error") + why;
  if (!directory_exists(".")) return "the working directory was removed";
  if (had_temporary_directory_ && !directory_exists(temporary_directory()))
    return "the temporary directory was removed";
  return std::nullopt;
}

}  // namespace zkr::cli
