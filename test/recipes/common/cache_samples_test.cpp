#include <gtest/gtest.h>

#include <atomic>
#include <iostream>
#include <sstream>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/recipes/caches.md and docs/recipes/config_value.md: what stands between "// sample x" and "// end".
namespace {

using namespace std::chrono_literals;
using zkr::testing::eventually;

struct CacheSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
  std::ostringstream out;
};

TEST_F(CacheSamples, node) {
  ASSERT_TRUE(client.create("/leader", "host-1"));

  // sample node
  zkr::node_cache leader(client, {.path = "/leader"});
  if (auto started = leader.start(); !started) std::cerr << started.error().message() << '\n';

  const auto now = leader.snapshot();  // no request, no waiting
  if (now.node) out << now.node->data << (now.state == zkr::freshness::fresh ? "\n" : ", as far as we know\n");
  // end
  EXPECT_EQ(out.str(), "host-1\n");
}

TEST_F(CacheSamples, tree) {
  ASSERT_TRUE(client.create("/services"));
  ASSERT_TRUE(client.create("/services/a", "host-1"));
  ASSERT_TRUE(client.create("/services/locks"));

  // sample tree
  zkr::tree_cache services(client, {.path = "/services", .max_depth = 2, .exclude = {"locks"}});
  if (auto started = services.start(); !started) std::cerr << started.error().message() << '\n';

  const auto now = services.snapshot();  // it never changes; the next one may differ
  if (now->root) {
    for (const auto& service : now->root->children) out << service->name << " on " << service->node->data << '\n';
  }
  if (const auto* one = now->find("/services/a")) out << "version " << one->node->stat.version << '\n';
  // end
  EXPECT_EQ(out.str(), "a on host-1\nversion 0\n");
}

TEST_F(CacheSamples, wait_for) {
  ASSERT_TRUE(client.create("/leader", "host-1"));
  zkr::node_cache leader(client, {.path = "/leader"});
  ASSERT_TRUE(leader.start());

  // sample wait_for
  const auto written = client.set("/leader", "host-2").value();
  if (auto seen = leader.wait_for(written.mzxid, {.timeout = 5s}); !seen) std::cerr << seen.error().message() << '\n';
  // end
  EXPECT_EQ(std::shared_ptr(leader.snapshot().node)->data, "host-2");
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
