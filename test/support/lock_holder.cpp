// lock_holder HOSTS KIND PATH TIMEOUT_MS: acquires a lock with the default options and never releases it. While held() is true,
// it prints the time and valid_until() every 5 ms, in nanoseconds since boot. Without arguments, it prints the time for ever.
// It also compiles against earlier releases.

#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <zkrecipes/recipes/claim_election.hpp>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/recipes/mutex.hpp>
#include <zkrecipes/recipes/semaphore.hpp>
#include <zkrecipes/recipes/shared_mutex.hpp>

namespace {

using namespace std::chrono_literals;

/// Returns only if the lock was lost before the first line, which happens with very short sessions on a busy machine.
void report(const zkr::grant* lock) {
  for (bool has_printed = false;; std::this_thread::sleep_for(5ms)) {
    const auto now = zkr::boot_clock::now();
    const auto until = lock == nullptr ? now : lock->valid_until();
    if (lock == nullptr || lock->held()) {
      std::cout << now.time_since_epoch().count() << ' ' << until.time_since_epoch().count() << std::endl;
      has_printed = true;
    }
    if (!has_printed) return;
  }
}

void hold(const zkr::grant& lock) { report(&lock); }

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 5) report(nullptr);
  const std::string kind = argv[2];
  const std::string path = argv[3];
  auto client = zkr::client::connect({.hosts = argv[1], .session_timeout = std::stoi(argv[4]) * 1ms}).value();
  for (;;) {
    if (kind == "mutex") {
      hold(zkr::mutex(client, {.path = path}).acquire().value());
    } else if (kind == "shared_mutex") {
      hold(zkr::shared_mutex(client, {.path = path}).acquire().value());
    } else if (kind == "semaphore") {
      hold(zkr::semaphore(client, {.path = path, .permits = 1}).acquire().value());
    } else if (kind == "leader_election") {
      hold(zkr::leader_election(client, {.path = path}).campaign().value());
    } else if (kind == "claim_election") {
      hold(zkr::claim_election(client, {.path = path}).campaign().value());
    } else {
      return 2;
    }
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
