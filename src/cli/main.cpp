#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <new>
#include <system_error>

#include "cli/common/exit_status.hpp"
#include "cli/common/output.hpp"
#include "cli/files/input_file.hpp"
#include "cli/tool.hpp"

int main(int argc, char** argv) {
  // If a standard stream is closed (`>&-`), the next file that is opened would take its descriptor. Fill such
  // descriptors with a read-only /dev/null, so that writes to them still fail.
  for (int next = 0; next >= 0 && next <= STDERR_FILENO;) {
    next = ::open("/dev/null", O_RDONLY);  // NOLINT: takes no mode, for it creates nothing
    if (next == STDIN_FILENO) zkr::cli::note_closed_stdin();
    if (next > STDERR_FILENO) ::close(next);
  }
  zkr::cli::let_errors_be_lost();
  try {
    return zkr::cli::run_tool(argc, argv);
  } catch (const std::bad_alloc&) {
    std::fputs("zkr: out of memory\n", stderr);
  } catch (const std::system_error& problem) {  // for example, no file descriptors or threads are left
    std::fprintf(stderr, "zkr: %s\n", problem.what());
  }
  return zkr::cli::exit_status::failure;
}
