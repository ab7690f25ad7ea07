#include <gtest/gtest.h>

#include "sim/counted_world.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/tree.hpp"

// What read_tree() and remove_tree() cost on large trees, and what they leave to the client's other calls.
namespace zkr::testing::large_tree_test {
namespace {

using namespace std::chrono_literals;
using content = read_tree_options::content;
using tree = std::vector<tree_node>;

struct forest : counted_world {
  using counted_world::counted_world;

  /// Creates a directory with `count` children of `bytes` each.
  void plant(const std::string& directory, int count, std::size_t bytes) {
    transaction all;
    all.create(directory);
    for (int i = 0; i < count; ++i) {
      all.create(directory + "/" + std::to_string(i), std::string(bytes, 'x'));
      if (bytes > 1000) commit(std::exchange(all, {}));
    }
    if (!all.operations().empty()) commit(std::move(all));
  }
  void plant(int directories, int count, std::size_t bytes) {
    plant("/t", 0, 0);
    for (int i = 0; i < directories; ++i) plant("/t/" + std::to_string(i), count, bytes);
    start_counting();
  }
  void commit(transaction all) {
    EXPECT_TRUE(
        wait_for<std::vector<transaction_result>>(*this, [&](auto done) { zk.async_commit(all, std::move(done)); }));
  }
  result<tree> read(read_tree_options how = {}) {
    return wait_for<tree>(*this, [&](auto done) { async_read_tree(zk, "/t", how, std::move(done)); });
  }
  result<void> remove(tree_options how = {}) {
    return wait_for<void>(*this, [&](auto done) { async_remove_tree(zk, "/t", how, std::move(done)); });
  }

  client& zk = connect();
};

// A quarter of 40,000 znodes, which may take 250 round trips.
TEST(large_tree, takes_few_round_trips_and_about_one_request_per_znode_whatever_its_shape) {
  for (const auto& [directories, count] : {std::pair(10, 1000), std::pair(1000, 9)}) {
    SCOPED_TRACE(directories);
    forest at;
    at.plant(directories, count, 100);
    const auto znodes = static_cast<std::size_t>(directories) * (static_cast<std::size_t>(count) + 1) + 1;
    const auto expect_cheap = [&] {
      EXPECT_LE(at.round_trips(), 60);
      EXPECT_LE(at.requests(), znodes + znodes / 20);
      at.start_counting();
    };
    const auto all = at.read().value();
    expect_cheap();
    EXPECT_EQ(all.size(), znodes);
    for (const auto& one : all) ASSERT_EQ(one.data.size(), one.stat.num_children == 0 ? 100U : 0U) << one.path;
    EXPECT_EQ(at.read({.read = content::stat}).value().size(), znodes);
    expect_cheap();
    EXPECT_TRUE(at.remove());
    expect_cheap();
    EXPECT_TRUE(at.nodes("/t").empty());
  }
}

TEST(large_tree, is_read_from_a_server_without_batches) {
  forest at(0, server_compatibility::apache_3_5);
  at.plant(2, 500, 10);
  const auto all = at.read().value();
  EXPECT_EQ(all.size(), 1003U);
  EXPECT_EQ(all.back().data, "xxxxxxxxxx");
}

TEST(large_tree, large_znodes_after_small_ones_cost_no_connection_and_their_metadata_moves_no_data) {
  forest at(100'000'000);
  at.plant(1, 1000, 1);
  at.plant("/t/1", 100, 900'000);
  at.plant("/t/2", 1000, 1);
  at.start_counting();
  EXPECT_EQ(at.read({.read = content::stat}).value().size(), 2104U);
  EXPECT_LE(at.round_trips(), 20) << "the data alone takes 90";
  EXPECT_EQ(at.read().value().size(), 2104U);
  EXPECT_EQ(at.zk.session().connection, 1U);
}

TEST(large_tree, leaves_a_slow_link_to_other_calls_every_second) {
  forest at(2'000'000);
  at.plant(1, 600, 20'000);
  std::optional<result<tree>> all;
  async_read_tree(at.zk, "/t", {}, [&](result<tree> got) { all = std::move(got); });
  while (!all) {
    const auto asked = at.now();
    ASSERT_TRUE(wait_for<stat_t>(at, [&](auto done) { at.zk.async_exists("/", std::move(done)); }));
    ASSERT_LT(at.now() - asked, 1s);
  }
  EXPECT_EQ(all->value().size(), 602U);
}

TEST(large_tree, leaves_room_for_other_calls) {
  forest at;
  at.plant(1, 300, 1);
  auto& narrow = at.connect({.max_in_flight = 16});
  std::optional<result<tree>> all;
  async_read_tree(narrow, "/t", {}, [&](result<tree> got) { all = std::move(got); });
  while (!all) ASSERT_TRUE(wait_for<stat_t>(at, [&](auto done) { narrow.async_exists("/", std::move(done)); }));
  EXPECT_TRUE(*all);
}

TEST(large_tree, a_rejected_transaction_is_not_repeated) {
  forest at;
  at.plant(1, 2000, 0);
  for (int i = 0; i < 2000; i += 50) at.plant("/t/0/" + std::to_string(i) + "/x", 0, 0);
  at.start_counting();
  EXPECT_TRUE(at.remove({.including_ephemerals = true}));
  EXPECT_TRUE(at.nodes("/t").empty());
  EXPECT_LE(at.requests(), 2200U);
  EXPECT_LE(at.round_trips(), 20);
}

TEST(large_tree, a_transaction_whose_reply_is_lost_spares_the_successors_of_its_znodes) {
  forest at;
  at.plant(1, 100, 0);
  auto& other = at.connect();
  auto& remover = *at.processes.front();
  at.lose_next_reply(remover, 103);  // after the sync and the listings
  remover.refuse(0, true);
  std::optional<result<void>> removed;
  async_remove_tree(at.zk, "/t", {}, [&](result<void> how) { removed = std::move(how); });
  ASSERT_TRUE(at.run_until([&] { return !at.find("/t/0/50"); }));
  ASSERT_EQ(at.nodes("/t").size(), 2U);
  ASSERT_TRUE(wait_for<created>(
      at, [&](auto done) { other.async_create("/t/0/50", "", {.mode = create_mode::ephemeral}, std::move(done)); }));
  remover.refuse(0, false);
  ASSERT_TRUE(at.run_until([&] { return removed.has_value(); }));
  EXPECT_EQ(code_of(*removed), errc::invalid_state);
  EXPECT_TRUE(at.find("/t/0/50"));
}

TEST(large_tree, is_left_whole_while_this_client_holds_a_lock_in_it) {
  forest at;
  at.plant(1, 100, 0);
  const auto acquire = [&](const char* path) {
    mutex lock(at.zk, {.path = path});
    return wait_for<held_lock>(at, [&](auto done) { lock.async_acquire(std::move(done)); }).value();
  };
  const auto beside = acquire("/t2/lock");
  std::optional<held_lock> inside = acquire("/t/lock");
  const auto before = at.nodes("/t");
  EXPECT_EQ(code_of(at.remove({})), errc::invalid_state);
  EXPECT_EQ(at.nodes("/t"), before);
  EXPECT_TRUE(inside->held());
  inside.reset();
  EXPECT_TRUE(at.remove({}));
  EXPECT_TRUE(beside.held());
}

TEST(large_tree, no_grant_of_this_client_outlasts_the_deletion_of_its_znode) {
  for (const bool is_waiter : {false, true}) {
    forest at;
    mutex theirs(at.connect(), {.path = "/t/lock"});
    mutex ours(at.zk, {.path = "/t/lock"});
    std::optional<held_lock> first;
    if (is_waiter) first = wait_for<held_lock>(at, [&](auto done) { theirs.async_acquire(std::move(done)); }).value();
    std::optional<result<held_lock>> own;
    ours.async_acquire([&](result<held_lock> got) { own = std::move(got); });
    at.run_for(1s);
    ASSERT_EQ(own.has_value(), !is_waiter);
    const auto holds_deleted_znode = [&] { return own && *own && (*own)->held() && !at.find((*own)->path()); };
    std::optional<result<void>> removed;
    async_remove_tree(at.zk, "/t", {.including_ephemerals = true}, [&](result<void> how) { removed = std::move(how); });
    ASSERT_TRUE(at.run_until([&] { return removed.has_value() || (!is_waiter && holds_deleted_znode()); }));
    EXPECT_FALSE(holds_deleted_znode());
    at.run_for(100ms);
    EXPECT_FALSE(holds_deleted_znode());
  }
}

TEST(large_tree, is_read_and_removed_although_any_request_is_throttled) {
  for (std::size_t passing = 0; passing < 48; ++passing) {
    forest at;
    at.plant(1, 40, 1);
    at.throttle_requests(*at.processes.front(), 1, passing);
    EXPECT_EQ(at.read().value().size(), 42U) << passing;
    at.throttle_requests(*at.processes.front(), 1, passing);
    EXPECT_TRUE(at.remove()) << passing;
    EXPECT_TRUE(at.nodes("/t").empty());
  }
}

TEST(large_tree, a_server_that_keeps_throttling_gets_fewer_than_40_requests_until_the_timeout) {
  forest at;
  at.plant(1, 1, 1);
  at.throttle_requests(*at.processes.front(), 40);
  const auto all = at.read();
  ASSERT_EQ(code_of(all), errc::timed_out);
  EXPECT_EQ(at.now() - at.began, 15s);
}

}  // namespace
}  // namespace zkr::testing::large_tree_test
