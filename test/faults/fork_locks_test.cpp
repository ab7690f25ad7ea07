#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <stop_token>
#include <thread>
#include <utility>

#include "core/log_line.hpp"
#include "recipes/common/per_client.hpp"
#include "support/eventually.hpp"
#include "transport/zk_log.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/watchdog.hpp"

// A forked child must not wait for a process-wide lock that another thread of its parent held at the fork.
namespace zkr::testing::fork_locks {
namespace {

struct process_wide_locks : ::testing::Test {
#if defined(__SANITIZE_THREAD__) || defined(__SANITIZE_ADDRESS__)
  void SetUp() override { GTEST_SKIP() << "a forked child can hang on a lock of the sanitizer's allocator"; }
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
  void SetUp() override { GTEST_SKIP() << "a forked child can hang on a lock of the sanitizer's allocator"; }
#endif
#endif

  static bool returns_in_child(const std::function<void()>& work) {
    const pid_t child = ::fork();
    if (child == 0) {
      ::alarm(static_cast<unsigned>(5 * time_factor()));
      work();
      ::_exit(0);
    }
    int status = 0;
    return ::waitpid(child, &status, 0) == child && WIFEXITED(status);
  }

  /// Forks repeatedly while another thread calls `work` in a loop, and calls it in each child.
  static bool returns_in_every_child(const std::function<void()>& work) {
    work();
    std::atomic<unsigned> calls = 0;
    const std::jthread busy([&](const std::stop_token& stop) {
      for (; !stop.stop_requested(); ++calls) work();
    });
    for (int i = 0; i < 50; ++i) {
      for (const unsigned before = calls; calls == before;) std::this_thread::yield();
      if (!returns_in_child(work)) return false;
    }
    return true;
  }
};

/// per_client() constructs it under its lock.
struct made_under_lock {
  static inline std::function<void()> hook;
  made_under_lock() {
    if (const auto once = std::exchange(hook, nullptr)) once();
  }
};

TEST_F(process_wide_locks, of_per_client_state) {
  std::promise<void> locked;
  std::promise<void> forked;
  made_under_lock::hook = [&] {
    locked.set_value();
    forked.get_future().wait();
  };
  const auto zookeeper = server::start({}).value();
  const auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  const auto use = [&] { (void)recipes::per_client<made_under_lock>(zk); };
  const std::jthread holder(use);
  locked.get_future().wait();
  EXPECT_TRUE(returns_in_child(use));
  forked.set_value();
}

TEST_F(process_wide_locks, of_a_watchdog) {
  const auto zookeeper = server::start({}).value();
  const auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  const watchdog health(zk, std::chrono::hours(1), watchdog_scope::while_leading);
  EXPECT_TRUE(returns_in_every_child([&] {
    health.fail();
    health.feed();
  }));
}

TEST_F(process_wide_locks, of_a_client_whose_call_the_child_cancels) {
  struct aborts_in_child final : observer {
    void on_operation(std::string_view /*name*/, duration /*latency*/, const error* /*problem*/) override {
      if (::getpid() != parent) std::abort();
    }
    pid_t parent = ::getpid();
  };
  auto zookeeper = server::start({}).value();
  auto zk =
      client::connect({.hosts = zookeeper.connect_string(), .observer = std::make_shared<aborts_in_child>()}).value();
  std::stop_source stop;
  zookeeper.pause();
  zk.async_get("/", {}, {}, {.stop = stop.get_token()});
  EXPECT_TRUE(returns_in_child([&] { stop.request_stop(); }));
  zookeeper.resume();
}

TEST_F(process_wide_locks, of_log_lines) {
  const int saved = ::dup(STDERR_FILENO);
  const int nowhere = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
  ::dup2(nowhere, STDERR_FILENO);
  EXPECT_TRUE(returns_in_every_child([] { detail::write_log_line(log_level::info, "event=test"); }));
  ::dup2(saved, STDERR_FILENO);
  ::close(saved);
  ::close(nowhere);
}

TEST_F(process_wide_locks, of_the_log_channels_of_libzookeeper) {
  EXPECT_TRUE(returns_in_every_child([] { const transport::log_channel channel(nullptr); }));
}

}  // namespace
}  // namespace zkr::testing::fork_locks
