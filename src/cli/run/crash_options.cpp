#include "cli/run/crash_options.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <cstring>
#include <thread>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/library_variables.hpp"
#include "cli/common/text.hpp"
#include "client/crash/companion.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

/// Locks the file `path`. The descriptor is never closed, so the lock lasts until the tool and all processes that inherit
/// the descriptor have exited.
int lock_for_descendants(const std::string& path) {
  // Retry the file lock for a while. If the previous zkr was killed, its supervisor needs a moment to kill the command.
  const auto deadline = boot_clock::now() + std::chrono::seconds(2);
  const int file = ::open(path.c_str(), O_RDONLY | O_CREAT | O_NOCTTY | O_NONBLOCK, 0600);
  while (file >= 0) {
    if (::flock(file, LOCK_EX | LOCK_NB) == 0) return exit_status::ok;
    if (errno != EWOULDBLOCK) break;
    if (boot_clock::now() >= deadline) {
      return exit_with(exit_status::failure,
                       "--session-file: another zkr or a process of its command is still running and has locked {}; "
                       "stop that process, or give each zkr its own file",
                       printable(path));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  const char* const reason = std::strerror(errno);
  return exit_with(exit_status::failure, "--session-file: cannot lock {}: {}", printable(path), reason);
}

}  // namespace

void add_crash_options(CLI::App& command, connection_settings& connection) {
  add_duration(command, "--close-on-crash-delay", &connection.crash_delay,
               "If zkr is killed, keep its session open for this long (default: 0s)", zero::allowed)
      ->envname("ZKR_CLOSE_ON_CRASH_DELAY");
  command
      .add_option("--session-file", connection.session_file,
                  "Record the session in FILE, and close the session that a killed zkr has left there")
      ->type_name("FILE");
}

int prepare_crash_options(const connection_settings& connection) {
  const auto session_timeout = make_client_options(connection).session_timeout;
  if (const auto delay = connection.crash_delay.value_or(duration::zero());
      delay > duration::zero() && delay >= session_timeout) {
    return exit_with(exit_status::usage,
                     "--close-on-crash-delay is {}, but it must be less than the session timeout of {}",
                     format_duration(delay), format_duration(session_timeout));
  }
  if (connection.session_file.empty()) return exit_status::ok;
  return lock_for_descendants(connection.session_file + ".lock");
}

connect_outcome connect_as_holder(const connection_settings& connection, client_options options,
                                  const call_options& wait, int all_clear, std::int32_t chroot_permissions) {
  options.close_on_crash_delay = connection.crash_delay.value_or(duration::zero());
  options.session_file = connection.session_file;
  if (!may_close_on_crash()) return connect_client(std::move(options), wait, nullptr, chroot_permissions);
  auto companion = detail::companion::start(options, all_clear);
  // Omit the warning if the kernel lacks pidfds. The user cannot fix that, and cron would mail the warning after every run.
  if (!companion && (platform::has_pidfds() || connection.verbose)) {
    print_message("warning: if zkr is killed, its session stays open until it expires: {}",
                  printable(companion.error().detail()));
  }
  return connect_client(std::move(options), wait, companion ? *std::move(companion) : nullptr, chroot_permissions);
}

}  // namespace zkr::cli
