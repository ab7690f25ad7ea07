#pragma once

#include <fcntl.h>
#include <malloc.h>
#include <regex.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string>
#include <string_view>

#include "core/descriptor.hpp"

#ifdef __GLIBC__
// NOLINTNEXTLINE(bugprone-reserved-identifier, readability-identifier-naming, cert-dcl37-c, cert-dcl51-cpp)
extern "C" int __clone(int (*function)(void*), void* stack, int flags, void* argument, ...);
#endif

// All calls that differ between C libraries (glibc since 2.28, and musl) or between versions of Linux.
namespace zkr::platform {

#if defined(SYS_pidfd_open) && defined(SYS_close_range)
inline constexpr long pidfd_send_signal_call = SYS_pidfd_send_signal;
inline constexpr long pidfd_open_call = SYS_pidfd_open;
inline constexpr long close_range_call = SYS_close_range;
#else
// Old headers lack these system call numbers, but the program may run on a newer kernel. The numbers are the same on
// all architectures except Alpha, IA-64 and MIPS.
inline constexpr long pidfd_send_signal_call = 424;
inline constexpr long pidfd_open_call = 434;
inline constexpr long close_range_call = 436;
#endif

/// clone(2), under glibc's other name for it. The thread sanitizer intercepts clone() and treats the child as if it had
/// been forked, which corrupts the state that a child with CLONE_VM shares with its parent.
#ifdef __GLIBC__
inline constexpr auto& clone_process = ::__clone;
#else
inline constexpr auto& clone_process = ::clone;
#endif

[[nodiscard]] inline pid_t thread_id() noexcept { return static_cast<pid_t>(::syscall(SYS_gettid)); }

/// Opens a pidfd of this process, or sets errno.
[[nodiscard]] inline detail::descriptor open_own_pidfd() noexcept {
  return detail::descriptor(static_cast<int>(::syscall(pidfd_open_call, ::getpid(), 0)));
}

/// Returns false before Linux 5.3, and in a container that forbids the system call.
[[nodiscard]] inline bool has_pidfds() noexcept { return open_own_pidfd() || (errno != ENOSYS && errno != EPERM); }

/// Does nothing before Linux 5.1.
inline void signal_pidfd(int pidfd, int signal) noexcept {
  ::syscall(pidfd_send_signal_call, pidfd, signal, nullptr, 0);
}

/// Closes `first` and all higher descriptors.
inline void close_from(int first) noexcept {
  if (::syscall(close_range_call, first, ~0U, 0) == 0) return;
  const auto limit = std::min(::sysconf(_SC_OPEN_MAX), 1L << 20);  // Linux has close_range() since 5.9
  for (int number = first; number < limit; ++number) ::close(number);
}

/// Swaps two files or directories atomically. Returns false and sets errno if that fails.
[[nodiscard]] inline bool exchange_paths(const char* first, const char* second) noexcept {
  constexpr unsigned rename_exchange = 2;
  return ::syscall(SYS_renameat2, AT_FDCWD, first, AT_FDCWD, second, rename_exchange) == 0;
}

/// Describes a value of errno. If the C library allows it, this takes no lock, which suits a forked child.
[[nodiscard]] inline const char* error_text(int number) noexcept {
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 32
  return ::strerrordesc_np(number);
#else
  return std::strerror(number);
#endif
}

/// Returns an assignable pointer to the stream for error messages. Only glibc allows assignments to `stderr` itself.
[[nodiscard]] inline std::FILE*& error_stream() noexcept {
#ifdef __GLIBC__
  return stderr;
#else
  static std::FILE* stream = stderr;
  return stream;
#endif
}

/// Searches a text that may contain zero bytes. With musl, a match cannot include such a byte.
[[nodiscard]] inline bool regex_matches(const regex_t& pattern, std::string_view text) {
#ifdef REG_STARTEND
  regmatch_t range{0, static_cast<regoff_t>(text.size())};
  return ::regexec(&pattern, text.data(), 1, &range, REG_STARTEND) == 0;
#else
  const std::string terminated(text);
  for (std::size_t start = 0, end = 0; start <= text.size(); start = end + 1) {
    end = std::min(text.find('\0', start), text.size());
    const int flags = (start > 0 ? REG_NOTBOL : 0) | (end < text.size() ? REG_NOTEOL : 0);
    if (::regexec(&pattern, &terminated[start], 0, nullptr, flags) == 0) return true;
  }
  return false;
#endif
}

/// Returns free heap memory to the system. musl does that by itself.
inline void trim_heap() noexcept {
#ifdef __GLIBC__
  ::malloc_trim(0);
#endif
}

/// Makes all threads allocate from the same arena, as they always do with musl.
inline void use_one_arena() noexcept {
#ifdef __GLIBC__
  ::mallopt(M_ARENA_MAX, 1);
#endif
}

}  // namespace zkr::platform
