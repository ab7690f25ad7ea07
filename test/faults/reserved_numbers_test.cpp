#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <ctime>
#include <vector>

#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/server.hpp"

// libzookeeper begins to number its requests at time(nullptr), and after 2.5 billion of them comes to the numbers of its
// own packets: -8 (watches), -4 (credentials), -2 (pings). It takes the replies to three requests for replies to these: the
// connection is lost with the next reply, and where the one for -4 is an error, the session.
extern "C" __attribute__((visibility("default"))) std::time_t time(std::time_t* also) noexcept {
  constexpr std::time_t now = -40;
  if (also != nullptr) *also = now;
  return now;
}

namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

TEST(reserved_request_numbers, cost_a_connection_each_and_every_request_still_ends_once) {
  const server zookeeper = server::start({.tick_time = 100ms}).value();
  client zk = client::connect({.hosts = zookeeper.connect_string(), .session_timeout = 2s}).value();
  constexpr std::size_t requests = 200;
  std::vector<std::atomic<int>> ended(requests);
  std::atomic<int> lost = 0;
  for (std::size_t i = 0; i < requests; ++i) {
    zk.async_create("/n-", "", {.mode = create_mode::persistent_sequential}, [&, i](const result<created>& made) {
      ++ended[i];
      if (made) return;
      ++lost;
      EXPECT_EQ(made.error().outcome(), outcome::unknown) << made.error().message();
    });
  }
  EXPECT_TRUE(eventually([&] { return std::all_of(ended.begin(), ended.end(), [](auto& one) { return one == 1; }); }));
  EXPECT_GE(lost, 1) << "else this program does not reach those numbers";
  EXPECT_TRUE(eventually([&] { return zk.get("/").has_value(); }));
  EXPECT_GT(zk.session().connection, 1U);
  zk.close();
  for (auto& one : ended) EXPECT_EQ(one, 1);
}

/// In the test above, the loss of the connection usually comes before the reply to number -4.
TEST(reserved_request_numbers, do_not_crash_a_client_without_credentials) {
  const server zookeeper = server::start({.tick_time = 100ms}).value();
  client zk = client::connect({.hosts = zookeeper.connect_string(), .session_timeout = 2s}).value();
  for (int i = 0; i < 50; ++i) {
    (void)zk.set("/", "", any_version, {.timeout = 200ms});
  }
  EXPECT_GT(zk.session().connection, 1U);
}

}  // namespace
}  // namespace zkr::testing
