#include <gtest/gtest.h>

#include <atomic>
#include <iostream>
#include <map>
#include <thread>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/recipes/partition_group.md. check_samples.py compares them with the page.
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
  std::stop_source stopping;
  const auto shutdown = stopping.get_token();
  const auto process_batch = [&](int /*number*/, const std::string& from, std::int64_t /*token*/) {
    if (from.empty() && ++begun == 4) stopping.request_stop();
    std::this_thread::yield();
    return std::to_string(++batches);
  };

  // sample member
  zkr::partition_group group(client, {.path = "/app/orders", .id = "worker-1", .initial_count = 4});
  const auto work = [&](zkr::partition& owned) {
    std::string position = owned.checkpoint();  // where the previous owner stopped
    while (owned.go_on()) {
      position = process_batch(owned.number(), position, owned.fencing_token());
      (void)owned.set_checkpoint(position, 5s);  // the batch must be durable by now
    }
    return zkr::work_outcome::stopped;
  };
  const auto ended = group.run(work, {.stop = shutdown});  // hands the partitions over at the end
  if (ended.error().code() != zkr::errc::cancelled) std::cerr << ended.error().message() << '\n';
  // end
  EXPECT_EQ(client.children("/app/orders/checkpoints").value().names.size(), 4U);
}

TEST_F(partition_samples, routing) {
  std::map<int, zkr::partition> owned;
  zkr::partition_group group(client,
                             {.path = "/app/orders", .id = "worker-1", .address = "10.0.0.7:9092", .initial_count = 4});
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
