#include "client/crash/detached_process.hpp"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "core/platform/system_calls.hpp"

// The cloned child processes share the memory and the thread-local variables of the suspended caller. Their code therefore
// has no sanitizer instrumentation, and makes only system calls.
#if __has_attribute(disable_sanitizer_instrumentation)
#define ZKRECIPES_NOT_INSTRUMENTED \
  __attribute__((disable_sanitizer_instrumentation, no_sanitize("address", "undefined")))
#else
#define ZKRECIPES_NOT_INSTRUMENTED __attribute__((no_sanitize("address", "thread", "undefined")))
#endif

namespace zkr::detail {
namespace {

struct spawn_request {
  char* const* arguments;
  char* const* environment;
  const int* inherited;
  std::size_t inherited_count;
  char* grandchild_stack;
  int* error_number;  ///< The address of the caller's `errno`, which the children share.
  int failure;
};

ZKRECIPES_NOT_INSTRUMENTED int run_grandchild(void* argument) {
  auto* const request = static_cast<spawn_request*>(argument);
  ::syscall(SYS_setsid);
  for (std::size_t i = 0; i < request->inherited_count; ++i) ::syscall(SYS_fcntl, request->inherited[i], F_SETFD, 0);
  ::syscall(SYS_execve, request->arguments[0], request->arguments, request->environment);
  request->failure = *request->error_number;
  return 127;
}

/// Runs in the caller's child, and starts a grandchild, which runs the program. The child was cloned without an exit
/// signal, so that the application gets no SIGCHLD. The child must not run the program itself, because execve() would
/// reset its exit signal to SIGCHLD.
ZKRECIPES_NOT_INSTRUMENTED int run_intermediate(void* argument) {
  auto* const request = static_cast<spawn_request*>(argument);
  if (platform::clone_process(run_grandchild, request->grandchild_stack, CLONE_VM | CLONE_VFORK | SIGCHLD, request) <
      0) {
    request->failure = *request->error_number;
  }
  return 0;
}

std::vector<char*> null_terminated(const std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  pointers.reserve(strings.size() + 1);
  for (const auto& string : strings) pointers.push_back(const_cast<char*>(string.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

int start_detached(const std::vector<std::string>& arguments, const std::vector<std::string>& environment,
                   const std::vector<int>& inherited) {
  constexpr std::size_t stack_bytes = 65'536;  // the dynamic linker saves all registers when it resolves a symbol
  std::vector<char> stacks(2 * stack_bytes);
  const auto argument_pointers = null_terminated(arguments);
  const auto environment_pointers = null_terminated(environment);
  spawn_request request{.arguments = argument_pointers.data(),
                        .environment = environment_pointers.data(),
                        .inherited = inherited.data(),
                        .inherited_count = inherited.size(),
                        .grandchild_stack = stacks.data() + stack_bytes,
                        .error_number = &errno,
                        .failure = 0};
  // No signal handler of the application may run in a child.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t child =
      platform::clone_process(run_intermediate, stacks.data() + 2 * stack_bytes, CLONE_VM | CLONE_VFORK, &request);
  if (child < 0) request.failure = errno;
  while (child > 0 && ::waitpid(child, nullptr, __WALL) < 0 && errno == EINTR) {
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return request.failure;
}

}  // namespace zkr::detail

#undef ZKRECIPES_NOT_INSTRUMENTED
