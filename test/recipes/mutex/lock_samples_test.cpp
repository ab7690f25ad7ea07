#include <gtest/gtest.h>

#include <atomic>
#include <iostream>
#include <sstream>
#include <stop_token>
#include <thread>
#include <vector>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/tree.hpp"

// The samples of docs/recipes/mutex.md and docs/recipes/shared_mutex.md: what stands between "// sample x" and "// end". check_samples.py compares them.
namespace {

using namespace std::chrono_literals;

struct LockSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
};

TEST_F(LockSamples, lock) {
  int files = 0;
  const auto has_files = [&] { return files < 3; };
  const auto convert_next_file = [&] { ++files; };
  const std::stop_token stop;

  // sample lock
  zkr::mutex mutex(client, {.path = "/locks/convert"});
  zkr::held_lock lock = mutex.acquire({.timeout = 1min, .stop = stop}).value();  // throws if the wait ends

  while (lock.go_on() && !stop.stop_requested() && has_files()) convert_next_file();
  if (!lock.release()) std::cerr << "the lock was lost, so another process may have started\n";
  // end
  EXPECT_EQ(files, 3);
}

TEST_F(LockSamples, temporary) {
  const std::string order_id = "17";

  // sample temporary
  zkr::mutex mutex(client, {.path = "/orders/" + order_id, .temporary_path = true});
  // end
  EXPECT_EQ(mutex.acquire().value().path().rfind("/orders/17/", 0), 0U);
}

TEST_F(LockSamples, only_while) {
  zkr::mutex mutex(client, {.path = "/app/convert", .id = "host-1"});
  auto lock = mutex.acquire().value();

  // sample only_while
  zkr::ensure_path(client, "/index").value();
  zkr::transaction write;
  write.only_while(lock).set("/index", "42");
  auto written = client.commit(std::move(write));  // fails with ownership_lost if the lock is lost
  if (!written) std::cerr << written.error().message() << '\n';
  // end
  EXPECT_TRUE(written);
}

TEST_F(LockSamples, tries) {
  zkr::mutex mutex(client, {.path = "/app/convert", .id = "host-1"});
  const auto other = mutex.acquire().value();
  bool has_converted = false;
  const auto convert_next_file = [&] { has_converted = true; };

  // sample try
  if (auto lock = mutex.try_acquire().value()) {
    convert_next_file();
  } else {
    std::cout << "another process is converting\n";
  }
  // end
  EXPECT_FALSE(has_converted);
}

TEST_F(LockSamples, shared) {
  int reads = 0;
  int writes = 0;
  const auto read_index = [&] { ++reads; };
  const auto write_index = [&] { ++writes; };

  // sample shared
  zkr::shared_mutex mutex(client, {.path = "/app/index-lock", .id = "host-1"});

  if (auto lock = mutex.acquire_shared({.timeout = 10s}); lock && lock->held()) {
    read_index();  // others may read too
  }
  if (auto lock = mutex.acquire({.timeout = 10s}); lock && lock->held()) {
    write_index();  // no other process reads or writes
  }
  // end
  EXPECT_EQ(reads + writes, 2);

  // sample downgrade
  if (auto lock = mutex.acquire({.timeout = 10s}); lock && lock->held()) {
    write_index();
    if (auto shared = mutex.downgrade(*lock)) read_index();
  }
  // end
  EXPECT_EQ(reads + writes, 4);
}

TEST_F(LockSamples, contenders) {
  zkr::mutex mutex(client, {.path = "/app/convert", .id = "host-1"});
  const auto lock = mutex.acquire().value();
  std::ostringstream out;

  // sample contenders
  auto contenders = mutex.contenders();
  if (!contenders) {
    out << contenders.error().message() << '\n';
  } else {
    for (const auto& one : *contenders) out << one.id << (one.holds ? " holds\n" : " waits\n");
  }
  // end
  EXPECT_EQ(out.str(), "host-1 holds\n");
}

TEST_F(LockSamples, cohort) {
  std::atomic<int> pages = 0;
  {
    // sample cohort
    zkr::mutex mutex(client, {.path = "/app/printer", .cohort = 8});
    std::vector<std::jthread> printers;
    for (int i = 0; i < 4; ++i) {
      printers.emplace_back([&, mutex]() mutable {
        if (auto lock = mutex.acquire()) ++pages;  // print: nobody else does, in this process or another
      });
    }
    // end
  }
  EXPECT_EQ(pages, 4);
}

TEST_F(LockSamples, revocation) {
  zkr::mutex mutex(client, {.path = "/app/convert", .id = "host-1"});
  auto lock = mutex.acquire().value();
  std::stop_source enough;

  // sample listen
  const auto told = mutex.on_revocation_request(lock, [&] { enough.request_stop(); });  // stop soon, and release it
  // end

  // sample ask
  if (auto all = mutex.contenders(); all && !all->empty() && all->front().holds) {
    auto asked = mutex.request_revocation(all->front());
    if (!asked) std::cerr << "not asked: " << asked.error().message() << '\n';
  }
  // end
  EXPECT_TRUE(zkr::testing::eventually([&] { return enough.stop_requested(); }));
}

}  // namespace
