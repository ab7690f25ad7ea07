#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include "support/eventually.hpp"

namespace zkr::testing {

/// Runs `work` in a forked child. Returns its result, or 99 if the child hangs or crashes.
template <typename Work>
int in_child(Work work) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(static_cast<unsigned>(20 * time_factor()));
    ::_exit([&]() noexcept { return work(); }());
  }
  int status = 0;
  return ::waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 99;
}

}  // namespace zkr::testing
