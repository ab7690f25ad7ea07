#include "cli/files/input_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>

#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

std::atomic<bool>& is_stdin_closed() noexcept {
  static std::atomic<bool> closed{false};
  return closed;
}

bool names_stdin(const std::string& name) {
  return name == "-" || name == "/dev/stdin" || name == "/dev/fd/0" || name == "/proc/self/fd/0";
}

result<std::string> read_up_to(const std::string& name, std::size_t max_bytes) {
  const auto file = open_input(name);
  if (!file) return file.error();
  return detail::read_to_end(file->get(), input_name(name), max_bytes);
}

}  // namespace

std::string input_name(const std::string& name) { return name == "-" ? "standard input" : name; }

void note_closed_stdin() noexcept { is_stdin_closed() = true; }

bool is_piped(const std::string& name) noexcept {
  struct stat about {};
  const int failed = name == "-" ? ::fstat(STDIN_FILENO, &about) : ::stat(name.c_str(), &about);
  return failed == 0 && (S_ISFIFO(about.st_mode) || S_ISSOCK(about.st_mode));
}

result<detail::descriptor> open_input(const std::string& name) {
  if (names_stdin(name) && is_stdin_closed()) {
    return error(errc::invalid_argument, {}, {}, "cannot read standard input: it is closed");
  }
  const std::string shown = input_name(name);
  // A second reader would find no input left, and could mistake that for empty data.
  static std::atomic<bool> is_stdin_taken{false};
  if (names_stdin(name) && is_stdin_taken.exchange(true)) {
    return error(errc::invalid_argument, {}, {}, "two arguments read from standard input; use a file for one of them");
  }
  detail::descriptor file(name == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                      : ::open(name.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return detail::cannot_read(shown);
  return file;
}

result<std::string> read_bytes(const std::string& name) { return read_up_to(name, max_data_bytes); }

result<std::string> read_text(const std::string& name, std::size_t max_bytes) {
  auto bytes = read_up_to(name, max_bytes);
  if (!bytes) return bytes;
  auto text = detail::decode_saved(*bytes);
  if (!text) return error(errc::invalid_argument, {}, {}, input_name(name) + ": " + text.error().detail());
  return text;
}

}  // namespace zkr::cli
