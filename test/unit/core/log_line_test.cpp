#include "core/log_line.hpp"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <array>
#include <cstdio>

#include "zkrecipes/result.hpp"

namespace zkr::detail::log_line_test {
namespace {

void lose_reader() {
  ::signal(SIGPIPE, SIG_DFL);
  std::array<int, 2> ends{};
  if (::pipe(ends.data()) != 0) ::_exit(2);
  ::dup2(ends[1], STDERR_FILENO);
  ::close(ends[0]);
}

void fill_file() {
  ::signal(SIGXFSZ, SIG_DFL);
  ::dup2(::fileno(std::tmpfile()), STDERR_FILENO);
  const rlimit nothing{0, 0};
  ::setrlimit(RLIMIT_FSIZE, &nothing);
}

[[noreturn]] void log_after(void (*damage)()) {
  damage();
  write_log_line(log_level::error, "event=test");
  ::_exit(0);
}

[[noreturn]] void log_with_pending_signal() {
  lose_reader();
  sigset_t pipe;
  sigemptyset(&pipe);
  sigaddset(&pipe, SIGPIPE);
  ::pthread_sigmask(SIG_BLOCK, &pipe, nullptr);
  ::raise(SIGPIPE);
  write_log_line(log_level::error, "event=test");
  ::pthread_sigmask(SIG_UNBLOCK, &pipe, nullptr);
  ::_exit(0);
}

TEST(log_line, raises_no_signal_if_standard_error_is_unusable) {
  EXPECT_EXIT(log_after(lose_reader), ::testing::ExitedWithCode(0), "");
  EXPECT_EXIT(log_after(fill_file), ::testing::ExitedWithCode(0), "");
}

TEST(log_line, leaves_the_programs_own_signal_pending) {
  EXPECT_EXIT(log_with_pending_signal(), ::testing::KilledBySignal(SIGPIPE), "");
}

TEST(log_line, a_fatal_message_without_a_reader_still_aborts) {
  EXPECT_EXIT((lose_reader(), no_error()), ::testing::KilledBySignal(SIGABRT), "");
}

}  // namespace
}  // namespace zkr::detail::log_line_test
