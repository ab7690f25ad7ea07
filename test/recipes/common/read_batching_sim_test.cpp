#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "kit/read_queue.hpp"
#include "recipes/common/cache/cache_machine.hpp"
#include "zkrecipes/testing/simulation.hpp"

// How much data a cache makes the server hold for it at once, and how many round trips it needs.
namespace zkr::recipes {
namespace read_batching_test {

using namespace std::chrono_literals;

constexpr std::size_t large = 450'000;
constexpr std::size_t mebibyte = std::size_t{1} << 20U;

/// The bytes of data that arrived at each instant. With a constant latency, an instant stands for a round trip.
using arrivals = std::map<time_point, std::size_t>;

/// Runs a tree cache's machine, and records the replies to its reads.
class metered_cache final : public machine {
 public:
  metered_cache(const zkr::testing::simulation& world, std::shared_ptr<cache_view> view, std::shared_ptr<arrivals> into,
                cache_watch watch)
      : world_(world),
        arrivals_(std::move(into)),
        cache_(
            {.recipe = "test", .path = "/t", .max_depth = 9, .max_nodes = 10'000, .max_in_flight = 64, .watch = watch},
            std::move(view)) {}

  void on(const event& what, context& with, actions& out) override {
    const auto* const answer = std::get_if<reply>(&what);
    const auto* const read = answer != nullptr && answer->value ? std::get_if<node>(&*answer->value) : nullptr;
    if (read != nullptr) (*arrivals_)[world_.now()] += read->data.size();
    cache_.on(what, with, out);
  }

 private:
  const zkr::testing::simulation& world_;
  const std::shared_ptr<arrivals> arrivals_;
  cache_machine cache_;
};

struct no_listener final : driver::listener {
  void on_emit(const emit_action&) override {}
  void on_wait_ended(const error&) override {}
  void on_finish() override {}
};

struct read_batching : ::testing::Test {
  zkr::testing::simulation world{{.least_latency = 1ms, .most_latency = 1ms}};
  zkr::testing::simulation::process& reading = world.add_process();
  client reader = reading.connect().value();
  client writer = world.add_process().connect().value();
  std::shared_ptr<cache_view> view = std::make_shared<cache_view>();
  std::shared_ptr<arrivals> arrived = std::make_shared<arrivals>();

  static std::string child(const std::string& parent, std::size_t number) {
    return parent + "/" + std::to_string(10'000 + number);
  }
  /// Creates a znode with `count` children, whose sizes `size_of` returns.
  void fill(const std::string& parent, std::size_t count, const std::function<std::size_t(std::size_t)>& size_of) {
    writer.async_create(parent, {}, {}, {});
    for (std::size_t i = 0; i < count; ++i) writer.async_create(child(parent, i), std::string(size_of(i), 'x'), {}, {});
    ASSERT_TRUE(world.run_until([&] { return world.find(child(parent, count - 1)).has_value(); }));
  }
  void load(cache_watch watch = cache_watch::whole_tree) {
    driver::run(reader, std::make_unique<metered_cache>(world, view, arrived, watch), std::make_shared<no_listener>());
    ASSERT_TRUE(world.run_until([&] { return view->settled; }));
  }
  [[nodiscard]] std::size_t peak() const {
    std::size_t most = 0;
    for (const auto& [at, bytes] : *arrived) most = std::max(most, bytes);
    return most;
  }
};

TEST_F(read_batching, large_znodes_are_read_a_few_at_a_time) {
  fill("/t", 64, [](std::size_t) { return large; });
  load();
  EXPECT_EQ(view->shown.root->children.size(), 64U);
  EXPECT_LE(peak(), 4 * mebibyte);
}

TEST_F(read_batching, reads_that_set_watches_are_limited_too) {
  fill("/t", 64, [](std::size_t) { return std::size_t{1'000'000}; });
  load(cache_watch::one_shots);
  EXPECT_EQ(view->shown.root->children.size(), 64U);
  EXPECT_LE(peak(), 20 * mebibyte);
}

TEST_F(read_batching, a_run_of_large_znodes_among_small_ones_is_noticed_before_it_is_batched) {
  fill("/t", 1000, [](std::size_t i) { return i >= 520 && i < 584 ? large : 10; });
  load();
  EXPECT_EQ(view->shown.root->children.size(), 1000U);
  EXPECT_LE(peak(), 8 * mebibyte);
}

TEST_F(read_batching, small_znodes_under_one_parent_say_nothing_about_those_under_the_next) {
  writer.async_create("/t", {}, {}, {});
  fill("/t/a", 300, [](std::size_t) { return 10; });
  fill("/t/b", 64, [](std::size_t) { return large; });
  load();
  EXPECT_LE(peak(), 5 * mebibyte);
}

TEST_F(read_batching, large_znodes_that_each_have_their_own_parent_are_read_a_few_at_a_time) {
  writer.async_create("/t", {}, {}, {});
  for (std::size_t i = 0; i < 64; ++i) fill(child("/t", i), 1, [](std::size_t) { return large; });
  load();
  EXPECT_LE(peak(), 4 * mebibyte);
}

TEST_F(read_batching, sizes_from_before_a_reconnect_are_not_trusted) {
  fill("/t", 64, [](std::size_t) { return 10; });
  load();
  reading.cut();
  world.drop_connections(reading);
  for (std::size_t i = 0; i < 64; ++i) writer.async_set(child("/t", i), std::string(large, 'x'), any_version, {});
  world.run_for(100ms);
  reading.heal();
  ASSERT_TRUE(world.run_until([&] { return view->shown.root->children.back()->node->data.size() == large; }));
  EXPECT_LE(peak(), 4 * mebibyte);
}

TEST_F(read_batching, small_znodes_still_fill_the_window) {
  fill("/t", 1280, [](std::size_t) { return 100; });
  load();
  EXPECT_LE(arrived->size(), 1280 / 64 + 4) << "round trips";
}

TEST_F(read_batching, a_directory_that_is_emptied_during_the_load_does_not_stall_it) {
  fill("/t", 1000, [](std::size_t) { return 10; });
  const auto began = world.now();
  driver::run(reader, std::make_unique<metered_cache>(world, view, arrived, cache_watch::whole_tree),
              std::make_shared<no_listener>());
  world.run_for(1ms);
  for (std::size_t i = 0; i < 1000; ++i) writer.async_remove(child("/t", i), any_version, {});
  ASSERT_TRUE(world.run_until([&] { return view->settled; }));
  EXPECT_LE((world.now() - began) / 2ms, 20) << "round trips";
}

/// The parameters are the kind of watch, the children of each new znode, its lifetime in eighths of a round trip,
/// and whether it has a large sibling.
struct churn : read_batching, ::testing::WithParamInterface<std::tuple<cache_watch, std::size_t, std::size_t, bool>> {};

TEST_P(churn, does_not_delay_other_changes) {
  const auto [watch, children, lifetime, has_large_znode] = GetParam();
  writer.async_create("/t", {}, {}, {});
  writer.async_create("/t/q", {}, {}, {});
  world.run_for(10ms);
  load(watch);
  if (has_large_znode) writer.async_create("/t/q/large", std::string(2 * large, 'x'), {}, {});
  world.run_for(10ms);
  const std::size_t spacing = children == 0 ? 1 : 4;
  for (std::size_t step = 1; step < 800; ++step) {
    transaction writes;
    if (step % spacing == 0) {
      const auto path = child("/t/q", step);
      writes.create(path, "x");
      for (std::size_t i = 0; i < children; ++i) writes.create(child(path, i), "x");
    }
    if (step > lifetime && (step - lifetime) % spacing == 0) {
      const auto path = child("/t/q", step - lifetime);
      for (std::size_t i = 0; i < children; ++i) writes.remove(child(path, i));
      writes.remove(path);
    }
    writes.set("/t", std::to_string(step));
    writer.async_commit(std::move(writes), {});
    world.run_for(250us);
  }
  EXPECT_LE((800 - std::stoi("0" + view->shown.root->node->data)) / 8, 8) << "round trips";
}

INSTANTIATE_TEST_SUITE_P(read_batching, churn,
                         ::testing::Combine(::testing::Values(cache_watch::whole_tree, cache_watch::one_shots),
                                            ::testing::Values(0U, 1U, 10U), ::testing::Values(1U, 12U, 1000U),
                                            ::testing::Bool()));

TEST_F(read_batching, many_small_znodes_do_not_hide_large_ones_that_follow_at_their_depth) {
  read_budget budget;
  for (std::size_t i = 0; i <= 1000; ++i) {
    ASSERT_TRUE(budget.admit(child("/t/a", i)));
    budget.settle(child("/t/a", i), i < 1000 ? 10 : large);
  }
  std::size_t admitted = 0;
  while (budget.admit(child("/t", admitted) + "/x")) ++admitted;
  EXPECT_LE(admitted * large, 4 * mebibyte);
}

TEST_F(read_batching, missing_znodes_say_nothing_about_sizes_unless_the_recipe_limits_them) {
  for (const bool is_small : {false, true}) {
    read_queue reads;
    for (std::size_t i = 0; i < 2000; ++i) reads.add({0, child("/t", i), is_small});
    std::size_t largest = 0;
    while (!reads.empty()) {
      const auto batch = reads.take(0, 2000);
      reads.settle(batch, std::vector<result<node>>(batch.size(), error(errc::no_node)));
      largest = std::max(largest, batch.size());
    }
    EXPECT_TRUE(is_small ? largest > 256 : largest == 4) << largest;
  }
}

}  // namespace read_batching_test
}  // namespace zkr::recipes
