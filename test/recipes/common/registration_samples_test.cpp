#include <gtest/gtest.h>

#include <future>
#include <iostream>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/recipes/persistent_node.md, docs/recipes/membership.md, docs/recipes/broker_registry.md and docs/recipes/service_discovery.md: what stands between "// sample x" and "// end".
// check_samples.py compares them.
namespace {

using namespace std::chrono_literals;

struct RegistrationSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
};

TEST_F(RegistrationSamples, keep) {
  // sample keep
  zkr::persistent_node node(client, {.path = "/app/cache-1", .data = "10.0.0.7:8080"});
  zkr::registration kept = node.start({.timeout = 1min}).value();

  kept.set_data("10.0.0.7:8080 busy").value();  // a recreated znode gets this data too
  // end
  EXPECT_EQ(client.get("/app/cache-1").value().data, "10.0.0.7:8080 busy");
}

TEST_F(RegistrationSamples, status) {
  std::promise<void> over;
  auto kept = zkr::persistent_node(client, {.path = "/app/primary"}).start().value();

  // sample status
  auto watching = kept.observe([&](const zkr::registration_status& now) {
    std::cout << to_string(now.presence);
    if (now.problem) std::cout << ": " << now.problem->message();
    std::cout << '\n';
    if (now.presence == zkr::presence::ended) over.set_value();
  });
  // end
  EXPECT_TRUE(kept.remove());
  over.get_future().get();
}

TEST_F(RegistrationSamples, join) {
  // sample join
  zkr::membership group(client, {.path = "/app/workers"});

  zkr::registration here = group.join("worker-1", "10.0.0.7:8080").value();
  const std::vector<zkr::member> members = group.members().value();
  for (const auto& one : members) std::cout << one.id << " at " << one.data << '\n';
  // end
  EXPECT_EQ(members.size(), 1U);
}

TEST_F(RegistrationSamples, observe) {
  zkr::membership group(client, {.path = "/app/workers"});

  // sample observe
  const zkr::member_view view = group.observe([](const zkr::member_change& change) {
    for (const auto& event : change.events) std::cout << event.who.id << ' ' << to_string(event.what) << '\n';
  });
  // end
  const auto joined = group.join("worker-1").value();
  EXPECT_TRUE(zkr::testing::eventually([&] { return view.members().members.size() == 1; }));
}

TEST_F(RegistrationSamples, brokers) {
  {
    // sample broker
    zkr::broker_registry registry(client);

    const zkr::broker_info info{.endpoints = {{.listener = "PLAINTEXT", .host = "10.0.0.7", .port = 9092}}};
    const zkr::registration registered = registry.register_broker(7, info).value();
    std::cout << "epoch " << registered.status().czxid << '\n';
    // end
    EXPECT_EQ(registry.brokers().value().size(), 1U);
  }

  // sample brokers
  zkr::broker_registry registry(client);
  zkr::broker_view view = registry.observe([](const zkr::broker_change& change) {
    for (const auto& event : change.events) {
      std::cout << "broker " << event.who.id << ' ' << to_string(event.what) << ", epoch " << event.who.epoch << '\n';
    }
  });
  // end
  EXPECT_TRUE(zkr::testing::eventually([&] { return view.brokers().freshness == zkr::freshness::fresh; }));
}

TEST_F(RegistrationSamples, services) {
  // sample register
  zkr::service_discovery services(client, {.base_path = "/example-services"});
  auto here = services.register_service({.name = "shop", .address = "10.0.0.7", .port = 8080}).value();
  // end
  auto busy = here.instance();
  busy.payload = R"({"load":0.7})";  // any JSON
  auto updated = here.update(busy);
  EXPECT_TRUE(updated);
  EXPECT_EQ(services.instances("shop").value().front().instance, busy);

  // sample look
  const std::vector<std::string> names = services.services().value();
  const std::vector<zkr::discovered_instance> shops = services.instances("shop").value();

  auto view = services.observe("shop", [](const zkr::service_change& change) {
    for (const auto& event : change.events) std::cout << event.who.node << ' ' << to_string(event.what) << '\n';
    if (change.now.freshness == zkr::freshness::suspended) std::cout << "cut off: this is how it was\n";
  });
  // end
  EXPECT_EQ(names, std::vector<std::string>{"shop"});
  EXPECT_EQ(shops.size(), 1U);
  EXPECT_TRUE(zkr::testing::eventually([&] { return view.instances().instances.size() == 1; }));

  const auto call = [](const zkr::service_instance& which) { return which.port == 9090; };
  // sample provide
  zkr::service_provider provider = services.provide("shop", {.strategy = zkr::provider_strategy::random}).value();

  const auto one_that_works = [&] {
    while (const auto shop = provider.pick()) {
      if (call(shop->instance)) return true;
      provider.note_failure(*shop);  // after the second one it is left out for 30 s
    }
    return false;  // none is left
  };
  // end
  EXPECT_TRUE(zkr::testing::eventually([&] { return provider.pick().has_value(); }));
  EXPECT_FALSE(one_that_works());
}

}  // namespace
