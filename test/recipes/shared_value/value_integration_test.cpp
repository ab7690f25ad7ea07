#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>

#include "recipes/support/with_any_server.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/shared_value.hpp"

// Shared values and counters with real threads and libzookeeper, on either server.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct Values : with_any_server {
  Values() : with_any_server({.session_timeout = 4s}) {}

  const std::string path = folder + "/deep/value";

  [[nodiscard]] zkr::shared_value value(const operations& on, std::string initial = "") const {
    return {on, {.path = path, .initial = std::move(initial)}};
  }
  [[nodiscard]] zkr::counter counter(const operations& on, counter_format format = counter_format::int64) const {
    return {on, {.path = path, .format = format}};
  }
  bool receipts_go_soon() {
    return eventually([&] { return one.children(path).value().names.empty(); });
  }
};

TEST_F(Values, a_missing_value_is_created_with_persistent_parents) {
  const auto read = value(one, "first").get().value();
  EXPECT_EQ(read.data, "first");
  EXPECT_EQ(one.get(path).value().data, "first");
  EXPECT_EQ(one.exists(path).value().ephemeral_owner, 0);
  EXPECT_EQ(value(two, "another").get().value().data, "first");
  ASSERT_TRUE(one.remove(path));
  // The server deletes all empty containers together.
  const auto container = one.create(folder + "/container", "", {.mode = create_mode::container}).value().path;
  ASSERT_TRUE(one.create(container + "/child"));
  ASSERT_TRUE(one.remove(container + "/child"));
  ASSERT_TRUE(eventually([&] { return code_of(one.exists(container)) == errc::no_node; }));
  EXPECT_EQ(code_of(one.exists(folder + "/deep")), errc::ok);
}

TEST_F(Values, acl_is_that_of_the_nodes_and_parent_acl_that_of_their_parents) {
  const acl_list mine{{perms::all, "world", "anyone"}, {perms::read, "ip", "127.0.0.1"}};
  const acl_list parents{{perms::all, "world", "anyone"}, {perms::admin, "ip", "127.0.0.1"}};
  shared_value one_value(one, {.path = path, .acl = mine, .parent_acl = parents});
  ASSERT_TRUE(one_value.set("x"));
  EXPECT_EQ(one.get_acl(path).value().acl, mine);
  EXPECT_EQ(one.get_acl(folder + "/deep").value().acl, parents);
  const auto receipts = one.children(path).value().names;
  ASSERT_EQ(receipts.size(), 1U);
  EXPECT_EQ(one.get_acl(path + "/" + receipts.front()).value().acl, mine);
  zkr::counter one_counter(one, {.path = folder + "/of/counter", .acl = mine, .parent_acl = parents});
  ASSERT_TRUE(one_counter.add());
  EXPECT_EQ(one.get_acl(folder + "/of/counter").value().acl, mine);
  EXPECT_EQ(one.get_acl(folder + "/of").value().acl, parents);
}

TEST_F(Values, one_of_two_who_have_seen_the_same_is_first) {
  auto ours = value(one, "old");
  auto theirs = value(two);
  const auto seen = ours.get().value();
  const auto written = theirs.try_set("theirs", seen.stat).value();
  ASSERT_TRUE(written);
  EXPECT_EQ(written->version, seen.stat.version + 1);
  EXPECT_FALSE(ours.try_set("ours", seen.stat).value());
  EXPECT_TRUE(ours.try_set("ours", *written).value());
  EXPECT_EQ(theirs.get().value().data, "ours");
}

TEST_F(Values, updates_of_many_lose_none) {
  constexpr int each = 15;
  {
    std::vector<std::jthread> all;
    for (const auto* on : {&one, &one, &two, &two}) {
      all.emplace_back([this, on] {
        auto mine = value(*on, "0");
        for (int i = 0; i < each; ++i) {
          const auto next = [](const std::string& now) { return std::optional(std::to_string(std::stoi(now) + 1)); };
          ASSERT_TRUE(mine.update(next, {.timeout = 60s}));
        }
      });
    }
  }
  EXPECT_EQ(value(one).get().value().data, std::to_string(4 * each));
  EXPECT_TRUE(receipts_go_soon());
}

TEST_F(Values, one_object_keeps_one_receipt_and_removes_it_in_the_end) {
  {
    auto mine = value(one);
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(mine.set(std::to_string(i)));
    EXPECT_THAT(one.children(path).value().names, ElementsAre(::testing::StartsWith("receipt-")));
  }
  EXPECT_TRUE(receipts_go_soon());
}

TEST_F(Values, without_blocking) {
  auto mine = value(one, "a");
  std::promise<std::vector<std::string>> done;
  std::vector<std::string> seen;
  mine.async_get([&](result<node> first) {
    seen.push_back(first.value().data);
    mine.async_update([](const std::string& now) { return now + "b"; },
                      [&](result<node> second) {
                        seen.push_back(second.value().data);
                        mine.async_try_set("late", stat_t{.czxid = 1}, [&](const result<std::optional<stat_t>>& third) {
                          seen.emplace_back(third.value() ? "set" : "beaten");
                          mine.async_set("c", [&](result<node> fourth) {
                            seen.push_back(fourth.value().data);
                            done.set_value(seen);
                          });
                        });
                      });
  });
  EXPECT_THAT(done.get_future().get(), ElementsAre("a", "ab", "beaten", "c"));
}

TEST_F(Values, a_blocking_update_runs_its_function_on_the_calling_thread_where_it_may_block_and_throw) {
  auto mine = value(one, "a");
  const auto caller = std::this_thread::get_id();
  int runs = 0;
  const auto interfere_once = [&](const std::string& now) {
    EXPECT_EQ(std::this_thread::get_id(), caller);
    EXPECT_TRUE(++runs > 1 || one.set(path, "b"));
    return now + "c";
  };
  EXPECT_EQ(mine.update(interfere_once).value().data, "bc");
  const auto throws = [](const std::string&) -> std::string { throw std::out_of_range("mine"); };
  EXPECT_THROW((void)mine.update(throws), std::out_of_range);
  EXPECT_TRUE(mine.set("d"));
}

TEST_F(Values, blocking_calls_do_not_wait_for_a_busy_handler) {
  auto mine = value(one);
  zkr::counter number(one, {.path = folder + "/number"});
  std::promise<void> calls_ended;
  std::promise<std::future_status> waited;
  one.async_exists("/", [&, until = calls_ended.get_future()](const result<stat_t>&) {
    waited.set_value(until.wait_for(10s * time_factor()));
  });
  ASSERT_TRUE(one.exists("/"));
  mine.async_set("waits for the handler", {});
  number.async_add(1, {});
  EXPECT_EQ(number.add().value(), 2);
  EXPECT_EQ(number.get().value(), 2);
  EXPECT_TRUE(mine.set("x"));
  calls_ended.set_value();
  EXPECT_EQ(waited.get_future().get(), std::future_status::ready);
}

TEST_F(Values, a_change_that_gives_nothing_writes_nothing) {
  auto mine = value(one, "same");
  const auto before = mine.get().value();
  EXPECT_EQ(mine.update([](const std::string&) { return std::nullopt; }).value().stat, before.stat);
}

TEST_F(Values, watching_reports_the_last_value) {
  auto mine = value(one, "first");
  std::promise<void> seen;
  std::atomic<bool> told = false;
  const auto watching = value(two).watch([&](const node_change& now) {
    if (now.node && now.node->data == "last" && !told.exchange(true)) seen.set_value();
  });
  ASSERT_TRUE(mine.set("last"));
  EXPECT_EQ(seen.get_future().wait_for(20s * time_factor()), std::future_status::ready);
}

TEST_F(Values, callbacks_may_not_block_and_bad_input_is_refused) {
  std::promise<std::vector<errc>> codes;
  auto mine = value(one);
  auto number = counter(one);
  one.async_exists("/", [&](const result<stat_t>&) {
    codes.set_value({code_of(mine.get()), code_of(mine.try_set("", {})), code_of(mine.set("")), code_of(number.add())});
  });
  EXPECT_THAT(codes.get_future().get(), ::testing::Each(errc::would_deadlock));
  EXPECT_EQ(code_of(shared_value(one, {.path = "bad"}).get()), errc::invalid_path);
  EXPECT_EQ(code_of(shared_value(one, {.path = "bad"}).try_set("", {})), errc::invalid_path);
  EXPECT_EQ(code_of(shared_value({}, {.path = "/v"}).get()), errc::closed);
  EXPECT_EQ(code_of(mine.try_set("x", stat_t{})), errc::no_node) << "there is none yet";
  one.close();
  EXPECT_EQ(code_of(mine.set("x")), errc::closed);
}

TEST_F(Values, an_acl_that_forbids_it_fails) {
  ASSERT_TRUE(one.create(folder + "/sealed", "1", {.acl = read_acl()}));
  shared_value sealed(one, {.path = folder + "/sealed"});
  EXPECT_EQ(sealed.get().value().data, "1");
  const auto refused = sealed.set("2");
  EXPECT_EQ(code_of(refused), errc::no_auth);
  EXPECT_EQ(refused.error().outcome(), outcome::not_applied);
}

// ---- counters -------------------------------------------------------------------------------------------------------

TEST_F(Values, counters_begin_where_they_are_told_in_the_format_that_they_are_told) {
  const auto begins = [&](counter_format format, std::int64_t at, const std::string& name) {
    zkr::counter mine(one, {.path = folder + "/" + name, .initial = at, .format = format});
    EXPECT_EQ(mine.get().value(), at);
    EXPECT_EQ(mine.add(-8).value(), at - 8);
    return one.get(folder + "/" + name).value().data;
  };
  EXPECT_EQ(begins(counter_format::int64, 7, "a"), std::string(8, '\xff'));
  EXPECT_EQ(begins(counter_format::int32, 264, "b"), std::string("\0\0\1\0", 4));
  EXPECT_EQ(begins(counter_format::text, 20, "c"), "12");
}

TEST_F(Values, counters_do_what_they_say) {
  auto mine = counter(one);
  EXPECT_EQ(mine.add().value(), 1);
  EXPECT_EQ(mine.add(41).value(), 42);
  EXPECT_TRUE(mine.compare_and_set(42, 50).value());
  EXPECT_FALSE(mine.compare_and_set(42, 60).value());
  EXPECT_EQ(counter(two).get().value(), 50);
  ASSERT_TRUE(mine.set(-5));
  EXPECT_EQ(mine.add(0).value(), -5);
  EXPECT_EQ(mine.allocate(10).value(), (id_block{-5, 10}));
  EXPECT_EQ(mine.allocate(1).value(), (id_block{5, 1}));
  EXPECT_EQ(code_of(mine.allocate(0)), errc::invalid_argument);
}

TEST_F(Values, a_blocking_read_of_a_counter_follows_its_asynchronous_additions) {
  auto mine = counter(one);
  for (int round = 1; round <= 5; ++round) {
    for (int i = 0; i < 10; ++i) mine.async_add(1, nullptr);
    EXPECT_EQ(mine.get().value(), 10 * round);
  }
}

TEST_F(Values, threads_that_share_a_counter_get_different_sums_and_need_one_marker) {
  auto mine = counter(one);
  std::vector<std::atomic<int>> seen(200);
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < 40; ++i) {
      all.emplace_back([&] {
        for (int j = 0; j < 5; ++j) ++seen.at(static_cast<std::size_t>(mine.add().value() - 1));
      });
    }
  }
  for (const auto& times : seen) EXPECT_EQ(times, 1);
  EXPECT_EQ(one.exists(path).value().num_children, 1);
}

TEST_F(Values, counters_without_blocking) {
  auto mine = counter(one);
  std::promise<std::vector<std::int64_t>> done;
  std::vector<std::int64_t> seen;
  mine.async_add(3, [&](const result<std::int64_t>& sum) {
    seen.push_back(sum.value());
    mine.async_allocate(2, [&](const result<id_block>& block) {
      seen.push_back(block.value().first);
      mine.async_compare_and_set(5, 9, [&](const result<bool>& met) {
        seen.push_back(met.value() ? 1 : 0);
        mine.async_set(11, [&](const result<void>& set) {
          seen.push_back(set ? 1 : 0);
          mine.async_get([&](const result<std::int64_t>& now) {
            seen.push_back(now.value());
            mine.async_allocate(0, [&](const result<id_block>& none) {
              seen.push_back(static_cast<std::int64_t>(none.error().code()));
              done.set_value(seen);
            });
          });
        });
      });
    });
  });
  EXPECT_THAT(done.get_future().get(), ElementsAre(3, 3, 1, 1, 11, static_cast<std::int64_t>(errc::invalid_argument)));
}

TEST_F(Values, counters_refuse_what_is_no_number_and_what_does_not_fit) {
  ASSERT_TRUE(one.create(folder + "/word", "twelve!?"));
  ASSERT_TRUE(one.create(folder + "/byte", "x"));
  const auto at = [&](const std::string& name, counter_format format, std::int64_t initial = 0) {
    return zkr::counter(one, {.path = folder + "/" + name, .initial = initial, .format = format});
  };
  EXPECT_EQ(code_of(at("word", counter_format::text).add()), errc::data_inconsistency);
  EXPECT_EQ(code_of(at("byte", counter_format::int64).get()), errc::data_inconsistency);
  EXPECT_EQ(code_of(at("small", counter_format::int32, 1LL << 40).get()), errc::invalid_argument);
  EXPECT_EQ(code_of(one.exists(folder + "/small")), errc::no_node);
  EXPECT_EQ(code_of(at("full", counter_format::int32, 2147483647).add()), errc::invalid_argument);
  EXPECT_EQ(code_of(at("fuller", counter_format::int64, std::numeric_limits<std::int64_t>::max()).add()),
            errc::invalid_argument);
}

TEST_F(Values, watching_a_counter_reports_numbers_and_problems) {
  auto mine = counter(one, counter_format::text);
  std::promise<void> seven;
  std::promise<errc> problem;
  std::atomic<int> stage = 0;
  const auto watching = counter(two, counter_format::text).watch([&](const counter_change& now) {
    if (now.value == 7 && stage == 0) {
      stage = 1;
      seven.set_value();
    } else if (now.problem && stage == 1) {
      stage = 2;
      problem.set_value(now.problem->code());
    }
  });
  ASSERT_TRUE(mine.set(7));
  ASSERT_EQ(seven.get_future().wait_for(20s * time_factor()), std::future_status::ready);
  ASSERT_TRUE(one.set(path, "seven"));
  EXPECT_EQ(problem.get_future().get(), errc::data_inconsistency);
}

}  // namespace
}  // namespace zkr::testing
