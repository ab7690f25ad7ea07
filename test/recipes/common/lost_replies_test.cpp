#include <gtest/gtest.h>

#include <algorithm>
#include <mutex>
#include <thread>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/server.hpp"

// Counters on the bundled server, whose faults lose requests and replies.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t ids = 100'000;
constexpr std::int64_t block = 50;
constexpr int clients = 4;

struct LostReplies : ::testing::Test {
  server zk = server::start({.tick_time = 100ms * time_factor()}).value();

  client connect() {
    return client::connect({.hosts = zk.connect_string(), .session_timeout = 2s * time_factor()}).value();
  }
  /// Of every `period` transactions one meets this.
  void lose(fault_action how, std::uint64_t first, std::uint64_t period, std::uint64_t times) {
    for (std::uint64_t i = 0; i < times; ++i) {
      ASSERT_TRUE(zk.faults().add({.at = fault_point::multi, .action = how, .skip = first + i * period}));
    }
  }
  [[nodiscard]] std::uint64_t fired() {
    std::uint64_t all = 0;
    for (const auto& rule : zk.faults().rules()) all += rule.fired;
    return all;
  }
};

TEST_F(LostReplies, a_hundred_thousand_ids_from_four_clients_are_each_given_once) {
  lose(fault_action::close_after, 3, 29, 40);
  lose(fault_action::close_before, 11, 31, 40);
  std::mutex mutex;
  std::vector<id_block> given;
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < clients; ++i) {
      all.emplace_back([&] {
        auto zookeeper = connect();
        counter numbers(zookeeper, {.path = "/app/ids"});
        for (std::int64_t had = 0; had < ids / clients; had += block) {
          const auto next = numbers.allocate(block, {.timeout = 60s});
          ASSERT_TRUE(next) << next.error().message();
          const std::scoped_lock lock(mutex);
          given.push_back(*next);
        }
      });
    }
  }
  EXPECT_GE(fired(), 60U) << "not much was lost";
  std::sort(given.begin(), given.end(), [](const id_block& a, const id_block& b) { return a.first < b.first; });
  std::int64_t next = 0;
  for (const auto& one : given) {
    ASSERT_EQ(one.first, next) << "given twice, or skipped";
    next += one.count;
  }
  EXPECT_EQ(next, ids);
  auto zookeeper = connect();
  EXPECT_EQ(counter(zookeeper, {.path = "/app/ids"}).get().value(), ids);
}

TEST_F(LostReplies, additions_are_neither_lost_nor_doubled) {
  lose(fault_action::close_after, 2, 5, 20);
  lose(fault_action::close_before, 4, 7, 20);
  constexpr int each = 40;
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < clients; ++i) {
      all.emplace_back([&] {
        auto zookeeper = connect();
        counter number(zookeeper, {.path = "/app/count"});
        for (int k = 0; k < each; ++k) {
          const auto sum = number.add(1, {.timeout = 60s});
          ASSERT_TRUE(sum) << sum.error().message();
        }
      });
    }
  }
  EXPECT_GE(fired(), 20U);
  auto zookeeper = connect();
  EXPECT_EQ(counter(zookeeper, {.path = "/app/count"}).get().value(), each * clients);
}

}  // namespace
}  // namespace zkr::testing
