#include "core/log_line.hpp"

#include <fmt/format.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <mutex>
#include <string>

#include "core/duration_text.hpp"
#include "core/per_process.hpp"
#include "core/thread.hpp"

namespace zkr::detail {

std::string hex(std::int64_t number) { return fmt::format("{:#x}", static_cast<std::uint64_t>(number)); }

std::string log_value(std::string_view text) {
  const auto plain = [](char c) { return c > ' ' && c < '\x7f' && c != '"' && c != '\\' && c != '='; };
  if (!text.empty() && std::all_of(text.begin(), text.end(), plain)) return std::string(text);
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    if (c >= ' ' && c < '\x7f') {
      quoted += c;
    } else {
      quoted += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
  return quoted + '"';
}

bool write_to_stderr(std::string line) {
  // A successful poll guarantees room for only PIPE_BUF bytes in a pipe.
  if (line.size() > PIPE_BUF) line.replace(PIPE_BUF - 1, std::string::npos, "\n");
  pollfd out{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&out, 1, 0) == 0) return false;
  const signals_blocked during_write;  // This also keeps a terminal from sending SIGTTOU.
  sigset_t earlier;
  ::sigpending(&earlier);
  if (::write(STDERR_FILENO, line.data(), line.size()) >= 0 || (errno != EPIPE && errno != EFBIG)) return true;
  // Discards the signal that this write has raised, unless the same signal was already pending for the program.
  const int number = errno == EPIPE ? SIGPIPE : SIGXFSZ;
  sigset_t raised;
  sigemptyset(&raised);
  sigaddset(&raised, number);
  const timespec no_wait{};
  if (sigismember(&earlier, number) == 0) ::sigtimedwait(&raised, nullptr, &no_wait);
  return true;
}

namespace {

/// "2026-01-31T23:59:59.999Z info event=...".
std::string dated(log_level level, std::string_view text) {
  constexpr std::array names = {"error", "warn", "info", "debug"};
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  return fmt::format("{} {} {}\n", utc(now.time_since_epoch().count()), names.at(static_cast<std::size_t>(level)),
                     text);
}

}  // namespace

void write_log_line(log_level level, std::string_view text) {
  struct output {
    std::mutex mutex;
    std::uint64_t lost = 0;  // guarded by mutex
  };
  static per_process<output> here;
  auto& ours = here.get();
  const std::scoped_lock lock(ours.mutex);
  auto& lost = ours.lost;
  const auto number = [&lost] { return fmt::format("event=log_lines_lost count={}", lost); };
  if (lost != 0 && write_to_stderr(dated(log_level::warning, number()))) lost = 0;
  if (lost != 0 || !write_to_stderr(dated(level, text))) ++lost;
}

}  // namespace zkr::detail
