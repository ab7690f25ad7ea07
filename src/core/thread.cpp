#include "core/thread.hpp"

#include <pthread.h>
#include <signal.h>

#include <string>
#include <utility>

namespace zkr::detail {

static_assert(sizeof(sigset_t) <= 128);

signals_blocked::signals_blocked() noexcept {
  sigset_t all;
  sigfillset(&all);
  // If a fault raises one of these while it is blocked, the kernel kills the process without calling the handler.
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) sigdelset(&all, number);
  pthread_sigmask(SIG_SETMASK, &all, reinterpret_cast<sigset_t*>(saved_));
}

signals_blocked::~signals_blocked() { pthread_sigmask(SIG_SETMASK, reinterpret_cast<sigset_t*>(saved_), nullptr); }

std::thread start_thread(std::string_view name, unique_function<void()> body) {
  const signals_blocked during_creation;
  return std::thread([name = std::string(name.substr(0, 15)), body = std::move(body)]() mutable {
    pthread_setname_np(pthread_self(), name.c_str());
    body();
  });
}

}  // namespace zkr::detail
