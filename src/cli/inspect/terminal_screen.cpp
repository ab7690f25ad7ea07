#include "cli/inspect/terminal_screen.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <string_view>

#include "cli/common/exit_status.hpp"
#include "cli/common/text_table.hpp"
#include "core/files/whole_file.hpp"

namespace zkr::cli {
namespace {

constexpr std::string_view other_screen = "\x1b[?1049h\x1b[?25l";  // also hides the cursor
constexpr std::string_view own_screen = "\x1b[?25h\x1b[?1049l";

}  // namespace

bool terminal_screen::available() {
  const char* const kind = std::getenv("TERM");
  return ::isatty(STDOUT_FILENO) != 0 && kind != nullptr && std::string_view(kind) != "dumb";
}

terminal_screen::terminal_screen() {
  ::tcgetattr(STDOUT_FILENO, &before_);
  std::array<int, 2> ends{-1, -1};
  if (::pipe2(ends.data(), O_CLOEXEC) == 0) {
    const pid_t us = ::getpgrp();
    keeper_ = ::fork();
    if (keeper_ == 0) {
      // Only async-signal-safe calls are allowed here, because the parent may have threads. This child must outlive the
      // parent to restore the terminal. So its signals stay blocked, and it gets its own process group, which the terminal's
      // signals do not reach.
      ::setpgid(0, 0);
      ::close(ends[1]);
      ::signal(SIGTTOU, SIG_IGN);
      char farewell = 0;
      ssize_t got = 0;
      do {
        got = ::read(ends[0], &farewell, 1);
      } while (got < 0 && errno == EINTR);
      if (got == 0) {
        detail::write_all(STDOUT_FILENO, own_screen);
        // If the shell has already taken the terminal back, it has applied its own settings.
        if (::tcgetpgrp(STDOUT_FILENO) == us) ::tcsetattr(STDOUT_FILENO, TCSADRAIN, &before_);
      }
      ::_exit(0);
    }
    ::close(ends[0]);
    keeper_end_ = detail::descriptor(ends[1]);
  }
  take();
}

terminal_screen::~terminal_screen() {
  give_back();
  if (keeper_ <= 0) return;
  const char farewell = 1;
  while (::write(keeper_end_.get(), &farewell, 1) < 0 && errno == EINTR) continue;
  while (::waitpid(keeper_, nullptr, 0) < 0 && errno == EINTR) continue;
}

void terminal_screen::take() const {
  termios raw = before_;
  raw.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  raw.c_cc[VMIN] = 1;
  raw.c_cc[VTIME] = 0;
  ::tcsetattr(STDOUT_FILENO, TCSADRAIN, &raw);
  detail::write_all(STDOUT_FILENO, other_screen);
}

void terminal_screen::give_back() const {
  detail::write_all(STDOUT_FILENO, own_screen);
  ::tcsetattr(STDOUT_FILENO, TCSAFLUSH, &before_);  // discards unread keys, which are not meant for the shell
}

void terminal_screen::stop_here() {
  give_back();
  ::raise(SIGSTOP);
  take();
}

terminal_screen::extent terminal_screen::size() {
  winsize window{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) != 0 || window.ws_col == 0 || window.ws_row == 0) return {80, 24};
  return {window.ws_col, window.ws_row};
}

bool terminal_screen::show(const std::string& text) const {
  const auto [columns, rows] = size();
  std::string frame = "\x1b[H";
  const auto wrapped = wrap_lines(text, columns);
  std::string_view rest = wrapped;
  std::size_t row = 0;
  for (; row < rows && !rest.empty(); ++row) {
    const auto end = rest.find('\n');
    // Clear the row before writing it. After a line as wide as the window, clearing would erase its last character.
    frame += row == 0 ? "\x1b[K" : "\r\n\x1b[K";
    const auto lines_left = std::count(rest.begin(), rest.end(), '\n');
    if (row >= 5 && row + 1 == rows && lines_left > 1) {  // A tiny window cannot spare a row.
      frame += ("... " + std::to_string(lines_left) + " more lines").substr(0, columns);
    } else {
      frame += rest.substr(0, end);
    }
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  }
  if (row < rows) frame += "\r\n\x1b[J";
  return detail::write_all(STDOUT_FILENO, frame);
}

std::optional<int> live_display::wait(std::vector<pollfd> awaited, time_point until,
                                      const std::function<std::string()>& report) {
  awaited.insert(awaited.begin(),
                 {{signals.fd(), POLLIN, 0}, when_nobody_reads, {screen && has_keys ? STDIN_FILENO : -1, POLLIN, 0}});
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - boot_clock::now()).count();
  ::poll(awaited.data(), awaited.size(), static_cast<int>(std::clamp<decltype(left)>(left, 0, 60'000)));
  if (awaited[1].revents != 0) return exit_status::failure;
  while (const auto signal = signals.read()) {
    accept_ctrl_c();
    if (is_termination_request(*signal)) return exit_status::ok;
    if (*signal == SIGTSTP && screen) screen->stop_here();
    if (*signal == SIGTSTP && !screen) ::raise(SIGSTOP);
    if (screen && !screen->show(report())) return exit_status::failure;
  }
  if (char key = 0; awaited[2].revents != 0) {
    has_keys = ::read(STDIN_FILENO, &key, 1) == 1;
    if (key == 'q' || key == 'Q') return exit_status::ok;
  }
  return std::nullopt;
}

}  // namespace zkr::cli
