#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <set>
#include <thread>

#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/server.hpp"

// What the library leaves to the program that uses it.
namespace zkr::testing {
namespace host_process_test {

std::set<int> inheritable_descriptors() {
  std::set<int> found;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(entry.path().filename());
    if (::fcntl(fd, F_GETFD) == 0) found.insert(fd);
  }
  return found;
}

TEST(host_process, passes_no_descriptor_of_a_server_or_a_native_client_to_its_children) {
  const auto before = inheritable_descriptors();
  const auto zookeeper = server::start({}).value();
  client_options options{.hosts = zookeeper.connect_string()};
  options.transport = client_transport::native;
  const auto zk = client::connect(options).value();
  EXPECT_TRUE(std::ranges::includes(before, inheritable_descriptors()));
}

TEST(host_process, gets_the_signal_of_a_fault_in_a_handler) {
  const auto zookeeper = server::start({}).value();
  auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  std::promise<sigset_t> mask;
  auto seen = mask.get_future();
  zk.async_get("/", [mask = std::move(mask)](const result<node>&) mutable {
    sigset_t own;
    ::pthread_sigmask(SIG_BLOCK, nullptr, &own);
    mask.set_value(own);
  });
  const sigset_t blocked = seen.get();
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL}) EXPECT_EQ(sigismember(&blocked, number), 0) << number;
}

TEST(host_process, has_one_call_at_a_time_for_a_partition_that_comes_back) {
  struct waits final : observer {
    void on_background_error(const error& problem) override {
      if (problem.message().find("waits for the earlier call") != std::string::npos) seen = true;
    }
    std::atomic<bool> seen = false;
  };
  const auto log = std::make_shared<waits>();
  auto zookeeper = server::start({}).value();
  auto zk = client::connect({.hosts = zookeeper.connect_string(), .observer = log}).value();
  partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 1});
  std::atomic<int> calls = 0;
  std::promise<void> batch;
  const auto work = [&calls, done = batch.get_future().share()](partition&) {
    ++calls;
    done.wait();
    return work_outcome::done;
  };
  const std::jthread member([&](const std::stop_token& stop) { (void)group.run(work, {.stop = stop}); });
  EXPECT_TRUE(eventually([&] { return calls == 1; }));
  zookeeper.expire_session(zk.session().id);
  EXPECT_TRUE(eventually([&] { return log->seen || calls > 1; }));
  EXPECT_EQ(calls, 1);
  batch.set_value();
  EXPECT_TRUE(eventually([&] { return calls > 1; }));
}

}  // namespace host_process_test
}  // namespace zkr::testing
