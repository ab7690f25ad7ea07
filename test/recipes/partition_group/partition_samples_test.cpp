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
  const auto process_batch = [&](int /*number*/, const std::string& from, std::int64_t /*token*/) {
    if (from.empty() && ++begun == 4) stopping.request_stop();
    std::this_thread::yield();
    return std::to_string(++batches);
  };

  const auto ended = [&, stop = stopping.get_token()] {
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
    return group.run(work, {.stop = stop});  // hands the partitions over at the end
    // end
  }();
  EXPECT_EQ(ended.error().code(), zkr::errc::cancelled);
  EXPECT_EQ(client.children("/app/orders/checkpoints").value().names.size(), 4U);
}

TEST_F(partition_samples, routing_and_restart) {
  // sample callbacks
  std::map<int, zkr::partition> owned;  // must outlive the group
  zkr::partition_group group(client,
                             {.path = "/app/orders", .id = "worker-1", .address = "10.0.0.7:9092", .initial_count = 4});
  zkr::partition_handlers handlers{
      .on_assigned = [&](zkr::partition one) { owned.emplace(one.number(), std::move(one)); },
      .on_revoked = [&](int number) { owned.erase(number); }};
  group.join(std::move(handlers)).value();
  // end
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

  // sample restart
  group.leave_for_restart(30s).value();
  // end
  const auto reserved = admin.status().value();
  EXPECT_EQ(reserved.partitions.at(3).target, "worker-1");
  EXPECT_EQ(reserved.owner_of(3), nullptr);
}

}  // namespace
}  // namespace partition_samples_test
