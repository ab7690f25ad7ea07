#include <gtest/gtest.h>

#include <iostream>

#include "zkrecipes/recipes/multi_lock.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/recipes/multi_lock.md: what stands between "// sample x" and "// end". check_samples.py compares them.
namespace {

using namespace std::chrono_literals;

struct MultiLockSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
};

TEST_F(MultiLockSamples, both) {
  int transfers = 0;
  const auto transfer = [&] { ++transfers; };

  // sample both
  zkr::multi_lock accounts(client);
  accounts.add(zkr::mutex_options{.path = "/app/accounts/7"})
      .add(zkr::mutex_options{.path = "/app/accounts/1"})
      .add_shared(zkr::shared_mutex_options{.path = "/app/rates"});

  auto locks = accounts.acquire({.timeout = 10s});
  if (!locks) {
    std::cerr << "no locks: " << locks.error().message() << '\n';
  } else if (locks->held()) {
    transfer();
  }
  // end
  EXPECT_EQ(transfers, 1);
}

TEST_F(MultiLockSamples, only_while) {
  zkr::multi_lock accounts(client);
  accounts.add(zkr::mutex_options{.path = "/app/accounts/1"}).add(zkr::mutex_options{.path = "/app/accounts/7"});
  auto locks = accounts.acquire().value();

  // sample only_while
  zkr::transaction write;
  for (const auto& one : locks.grants()) write.only_while(one);
  write.create("/transfer-", "7 to 1", {.mode = zkr::create_mode::persistent_sequential});
  client.commit(std::move(write)).value();
  // end
  EXPECT_EQ(client.get("/transfer-0000000001").value().data, "7 to 1");
}

}  // namespace
