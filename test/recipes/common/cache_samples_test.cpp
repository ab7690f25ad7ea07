#include <gtest/gtest.h>

#include <atomic>
#include <iostream>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/tree.hpp"

// The samples of docs/recipes/caches.md and docs/recipes/config_store.md: what stands between "// sample x" and "// end".
namespace {

using namespace std::chrono_literals;
using zkr::testing::eventually;

struct CacheSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
};

TEST_F(CacheSamples, node) {
  ASSERT_TRUE(client.create("/motd", "hello"));

  // sample node
  zkr::node_cache motd(client, {.path = "/motd"});
  motd.start().value();

  const auto now = motd.snapshot();
  if (now.node) std::cout << now.node->data << '\n';
  // end
  ASSERT_TRUE(now.node);
  EXPECT_EQ(now.node->data, "hello");
}

TEST_F(CacheSamples, tree) {
  ASSERT_TRUE(client.create("/services"));
  ASSERT_TRUE(client.create("/services/a", "host-1"));

  // sample tree
  zkr::tree_cache services(client, {.path = "/services"});
  services.start().value();

  const auto now = services.snapshot();
  if (now->root) {
    for (const auto& service : now->root->children) std::cout << service->name << ": " << service->node->data << '\n';
  }
  // end
  ASSERT_NE(now->find("/services/a"), nullptr);
  EXPECT_EQ(now->find("/services/a")->node->data, "host-1");
}

TEST_F(CacheSamples, wait_for) {
  zkr::node_cache motd(client, {.path = "/motd"});
  ASSERT_TRUE(motd.start());

  // sample wait_for
  zkr::ensure_path(client, "/motd").value();
  const auto written = client.set("/motd", "hello").value();
  motd.wait_for(written.mzxid).value();
  // end
  EXPECT_EQ(std::shared_ptr(motd.snapshot().node)->data, "hello");
}

TEST_F(CacheSamples, observe) {
  ASSERT_TRUE(client.create("/services"));
  zkr::tree_cache services(client, {.path = "/services"});
  std::atomic<std::size_t> known = 0;
  std::atomic<bool> alarm = true;

  // sample observe
  const auto watching = services.observe([&](const zkr::tree_snapshot& now) {
    known = now.root ? now.root->children.size() : 0;
    alarm = now.state != zkr::freshness::fresh;  // cut off: act on history, or stop acting
  });
  // end
  ASSERT_TRUE(services.start());
  ASSERT_TRUE(client.create("/services/a"));
  EXPECT_TRUE(eventually([&] { return known == 1 && !alarm; }));
}

TEST_F(CacheSamples, config) {
  ASSERT_TRUE(client.create("/app-limit", "100"));
  std::atomic<int> limit = 0;

  // sample config
  zkr::config_value<int> value(client, {.path = "/app-limit", .parse = zkr::config_number<int>(1, 1000)});
  if (auto started = value.start(); !started) std::cerr << started.error().message() << '\n';

  limit = *value.value();  // from any thread, at any time: the last good one
  // end
  EXPECT_EQ(limit, 100);
}

TEST_F(CacheSamples, parse) {
  // sample parse
  struct endpoint {
    std::string host;
    int port = 0;
  };
  zkr::config_value<endpoint> backend(client,
                                      {.path = "/backend",
                                       .parse = [](const std::string& data) -> zkr::result<endpoint> {
                                         const auto colon = data.rfind(':');
                                         if (colon == std::string::npos)
                                           return zkr::error(zkr::errc::invalid_argument, "parse", {}, "no port");
                                         const auto port = zkr::config_number<int>(1, 65535)(data.substr(colon + 1));
                                         if (!port) return port.error();
                                         return endpoint{data.substr(0, colon), *port};
                                       },
                                       .fallback = endpoint{"localhost", 80}});

  const auto changes = backend.observe([](const zkr::config_snapshot<endpoint>& now) {
    if (now.problem) std::cerr << "going on with the old value: " << now.problem->message() << '\n';
  });
  // end
  ASSERT_TRUE(backend.start());
  EXPECT_EQ(std::shared_ptr(backend.value())->host, "localhost");
  ASSERT_TRUE(client.create("/backend", "db"));
  EXPECT_TRUE(eventually([&] {
    const auto now = backend.snapshot();
    return now->problem && now->problem->detail() == "no port";
  }));
  ASSERT_TRUE(client.set("/backend", "db:5432"));
  EXPECT_TRUE(eventually([&] { return std::shared_ptr(backend.value())->port == 5432; }));
}

}  // namespace
