#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "support/transport_choice.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/server.hpp"

// max_ephemeral_bytes on both transports. test/sim/ephemeral_limit_test.cpp covers lost replies and resumed sessions.
namespace zkr::testing::ephemeral_limit {
namespace {

using ::testing::HasSubstr;

class ephemeral_paths : public ::testing::TestWithParam<client_transport> {
 public:
  [[nodiscard]] client connect(client_options options = {}, const std::string& chroot = "") const {
    options.hosts = zookeeper.connect_string() + chroot;
    options.chroot = missing_chroot::create;
    options.transport = GetParam();
    return client::connect(std::move(options)).value();
  }

  server zookeeper = server::start({}).value();
  const create_options ephemeral{.mode = create_mode::ephemeral};
};

TEST_P(ephemeral_paths, stay_below_the_default_buffer_of_a_server_even_if_creates_are_pipelined) {
  auto zk = connect();
  const std::string prefix = "/" + std::string(985, 'x');  // 1000 bytes with the number and the length
  std::atomic<int> made = 0;
  std::atomic<int> refused = 0;
  for (int i = 0; i < 1100; ++i) {
    zk.async_create(prefix, "", {.mode = create_mode::ephemeral_sequential}, [&](const result<created>& outcome) {
      made += outcome ? 1 : 0;
      refused += code_of(outcome) == errc::too_large ? 1 : 0;
    });
  }
  EXPECT_TRUE(eventually([&] { return made + refused == 1100; }));
  EXPECT_EQ(made, 1048);
  EXPECT_TRUE(zk.create(prefix)) << "persistent znodes do not count";
}

TEST_P(ephemeral_paths, count_with_the_chroot_and_are_refused_by_name) {
  auto zk = connect({.max_ephemeral_bytes = 20}, "/app");
  ASSERT_TRUE(zk.create("/a", "", ephemeral));
  ASSERT_TRUE(zk.create("/b", "", ephemeral));
  const auto refused = zk.create("/c", "", ephemeral);
  ASSERT_EQ(code_of(refused), errc::too_large);
  EXPECT_EQ(refused.error().outcome(), outcome::not_applied);
  EXPECT_THAT(refused.error().detail(), HasSubstr("max_ephemeral_bytes: "));
  EXPECT_THAT(refused.error().detail(), HasSubstr("would take 30 bytes, but the limit is 20"));
  EXPECT_EQ(code_of(mutex(zk, {.path = "/lock"}).acquire()), errc::too_large);
}

TEST_P(ephemeral_paths, count_in_transactions) {
  auto zk = connect({.max_ephemeral_bytes = 12});
  const auto two = [&] { return transaction{}.create("/a", "", ephemeral).create("/b", "", ephemeral); };
  EXPECT_EQ(code_of(zk.commit(two().create("/c", "", ephemeral))), errc::too_large);
  for (int round = 0; round < 10; ++round) {
    EXPECT_EQ(code_of(zk.commit(two().check("/missing"))), errc::no_node);
    ASSERT_TRUE(zk.commit(two()));
    EXPECT_EQ(code_of(zk.create("/c", "", ephemeral)), errc::too_large);
    ASSERT_TRUE(zk.commit(transaction{}.remove("/a")));
    ASSERT_TRUE(zk.remove("/b"));
  }
}

TEST_P(ephemeral_paths, that_another_client_deletes_make_room_again) {
  auto zk = connect({.max_ephemeral_bytes = 100});
  auto other = connect();
  for (int i = 0; i < 200; ++i) {
    const auto made = zk.create("/n", "", {.mode = create_mode::ephemeral_sequential});
    ASSERT_TRUE(made) << i << ": " << made.error().message();
    ASSERT_TRUE(other.remove(made->path));
  }
}

INSTANTIATE_TEST_SUITE_P(transports, ephemeral_paths, ::testing::ValuesIn(zkr::testing::client_transports()));

}  // namespace
}  // namespace zkr::testing::ephemeral_limit
