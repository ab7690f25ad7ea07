#include <gtest/gtest.h>

#include <atomic>
#include <iostream>
#include <map>
#include <thread>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/partition_group.md. check_samples.py compares them with the page.
namespace partition_samples_test {
namespace {

using namespace std::chrono_literals;

struct partition_samples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 200ms}).value();
  zkr::client client =
      zkr::client::connect(
          {.hosts = server.connect_string() + "/chroot", .session_timeout = 4s, .chroot = zkr::missing_chroot::create})
          .value();
};

TEST_F(partition_samples, member) {
  std::atomic<int> batches = 0;
  std::atomic<int> begun = 0;
  const auto process_batch = [&](int /*number*/, const std::string& from, std::int64_t /*token*/) {
    begun += from.empty() ? 1 : 0;
    std::this_thread::yield();
    return std::to_string(++batches);
  };
  const auto wait_for_shutdown = [&] { EXPECT_TRUE(zkr::testing::eventually([&] { return begun >= 4; })); };

  // sample member
  const auto work = [&](zkr::partition owned) {
    std::string position = owned.checkpoint();  // where the previous owner stopped
    while (owned.held() && !owned.at_risk().stop_requested()) {
      position = process_batch(owned.number(), position, owned.fencing_token());
    }
    (void)owned.set_checkpoint(position);
  };  // destroying the partition stores the checkpoint and releases it

  std::map<int, std::jthread> workers;
  zkr::partition_group group(client, {.path = "/app/orders", .id = "worker-1", .count = 4});
  const auto start_worker = [&](zkr::partition owned) {
    const int number = owned.number();
    workers[number] = std::jthread(work, std::move(owned));
  };
  group.join({.on_assigned = start_worker}).value();

  wait_for_shutdown();
  group.drain({.timeout = 30s}).value();  // hands the partitions to the other members
  // end
  EXPECT_EQ(client.children("/app/orders/checkpoints").value().names.size(), 4U);
}

TEST_F(partition_samples, routing) {
  std::map<int, zkr::partition> owned;
  zkr::partition_group group(client, {.path = "/app/orders", .id = "worker-1", .count = 4, .address = "10.0.0.7:9092"});
  group.join({.on_assigned = [&](zkr::partition one) { owned.emplace(one.number(), std::move(one)); }}).value();
  zkr::partition_admin admin(client, "/app/orders");
  ASSERT_TRUE(zkr::testing::eventually([&] { return admin.status().value().settled(); }));

  // sample routing
  zkr::partition_observer routes(client, "/app/orders");
  routes.start().value();

  const auto map = routes.snapshot();  // sends no request
  if (const auto* owner = map->owner_of(3)) std::cout << "partition 3 is at " << owner->address << '\n';
  // end
  ASSERT_NE(map->owner_of(3), nullptr);
  EXPECT_EQ(map->owner_of(3)->address, "10.0.0.7:9092");
}

}  // namespace
}  // namespace partition_samples_test
