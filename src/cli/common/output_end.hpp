#pragma once

#include <poll.h>
#include <unistd.h>

namespace zkr::cli {

/// An entry for poll() that reports an event once standard output is a pipe without a reader, as with `| head -1`.
inline constexpr pollfd when_nobody_reads{STDOUT_FILENO, 0, 0};

}  // namespace zkr::cli
