#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <new>

#include "cli/common/exit_status.hpp"
#include "cli/files/input_file.hpp"
#include "cli/tool.hpp"

namespace {

ssize_t write_if_possible(void* /*cookie*/, const char* text, std::size_t size) {
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, text, size);
  return static_cast<ssize_t>(size);
}

/// Nothing that the tool does may end because nobody takes what it says: a terminal that was closed, a disk that is full.
void let_errors_be_lost() {
  cookie_io_functions_t functions{};
  functions.write = write_if_possible;
  std::FILE* const errors = ::fopencookie(nullptr, "w", functions);
  if (errors == nullptr) return;
  std::setvbuf(errors, nullptr, _IONBF, 0);
  stderr = errors;
}

}  // namespace

int main(int argc, char** argv) {
  // A standard stream that is closed (`>&-`) would be whatever is opened next. This is one that cannot be written to.
  for (int next = 0; next >= 0 && next <= STDERR_FILENO;) {
    next = ::open("/dev/null", O_RDONLY);  // NOLINT: takes no mode, for it creates nothing
    if (next == STDIN_FILENO) zkr::cli::note_closed_stdin();
    if (next > STDERR_FILENO) ::close(next);
  }
  let_errors_be_lost();
  try {
    return zkr::cli::run_tool(argc, argv);
  } catch (const std::bad_alloc&) {
    std::fputs("zkr: out of memory\n", stderr);
    return zkr::cli::exit_status::failure;
  }
}
