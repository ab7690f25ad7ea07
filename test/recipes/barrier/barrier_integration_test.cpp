#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "recipes/support/with_any_server.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"

// Barriers with real threads and libzookeeper, on either server.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::IsEmpty;

struct Barriers : with_any_server {
  Barriers() : with_any_server({.session_timeout = 4s}) {}

  const std::string path = folder + "/deep/barrier";

  [[nodiscard]] zkr::barrier barrier(const operations& on) const { return {on, {.path = path}}; }
  /// Without an ID, each object is another member.
  [[nodiscard]] zkr::double_barrier round(const operations& on, int members, std::string id = "") const {
    static std::atomic<int> made = 0;
    if (id.empty()) id = std::to_string(++made);
    return {on, {.path = path, .member_count = members, .id = std::move(id)}};
  }
  std::vector<std::string> nodes() {
    auto list = one.children(path);
    return list ? list->names : std::vector<std::string>{};
  }
};

TEST_F(Barriers, a_barrier_holds_up_until_it_is_lifted) {
  auto ours = barrier(one);
  auto theirs = barrier(two);
  ASSERT_TRUE(theirs.wait({.timeout = 10s})) << "there is none yet";
  ASSERT_TRUE(ours.set());
  ASSERT_TRUE(ours.set()) << "as it is";
  EXPECT_EQ(one.exists(path).value().ephemeral_owner, 0);
  EXPECT_EQ(code_of(theirs.wait({.timeout = 100ms})), errc::timed_out);
  auto waiting = std::async(std::launch::async, [&] { return theirs.wait({.timeout = 60s}); });
  EXPECT_EQ(waiting.wait_for(100ms), std::future_status::timeout);
  ASSERT_TRUE(ours.lift());
  EXPECT_TRUE(waiting.get());
  ASSERT_TRUE(ours.lift()) << "as it is";
}

TEST_F(Barriers, barriers_without_blocking) {
  auto ours = barrier(one);
  std::promise<std::vector<errc>> done;
  std::vector<errc> seen;
  ours.async_set([&](const result<void>& set) {
    seen.push_back(code_of(set));
    ours.async_wait(
        [&](const result<void>& held_up) {
          seen.push_back(code_of(held_up));
          ours.async_lift([&](const result<void>& lifted) {
            seen.push_back(code_of(lifted));
            ours.async_wait([&](const result<void>& passed) {
              seen.push_back(code_of(passed));
              done.set_value(seen);
            });
          });
        },
        {.timeout = 50ms});
  });
  EXPECT_THAT(done.get_future().get(), ::testing::ElementsAre(errc::ok, errc::timed_out, errc::ok, errc::ok));
}

TEST_F(Barriers, acls_of_barriers_are_those_of_the_options) {
  const acl_list mine{{perms::all, "world", "anyone"}, {perms::read, "ip", "127.0.0.1"}};
  const acl_list parents{{perms::all, "world", "anyone"}, {perms::admin, "ip", "127.0.0.1"}};
  zkr::barrier set(one, {.path = path, .acl = mine, .parent_acl = parents});
  ASSERT_TRUE(set.set());
  EXPECT_EQ(one.get_acl(path).value().acl, mine);
  EXPECT_EQ(one.get_acl(folder + "/deep").value().acl, parents);
  const auto directory = folder + "/other/round";
  zkr::double_barrier alone(one, {.path = directory, .member_count = 1, .id = "a", .acl = mine, .parent_acl = parents});
  const auto inside = alone.enter({.timeout = 30s}).value();
  EXPECT_EQ(one.get_acl(inside.path()).value().acl, mine);
  EXPECT_EQ(one.get_acl(directory + "/ready").value().acl, mine);
  EXPECT_EQ(one.get_acl(directory).value().acl, parents);
}

TEST_F(Barriers, a_barrier_that_may_not_be_read_is_not_waited_for) {
  ASSERT_TRUE(one.create(folder + "/sealed", "", {.acl = {{perms::admin, "world", "anyone"}}}));
  EXPECT_EQ(code_of(zkr::barrier(two, {.path = folder + "/sealed"}).wait({.timeout = 30s})), errc::no_auth);
}

TEST_F(Barriers, lays_its_nodes_out_as_curators_double_barrier_does) {
  auto inside = round(one, 1, "me").enter({.timeout = 30s}).value();
  EXPECT_THAT(inside.path(),
              ::testing::MatchesRegex(
                  path + "/[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}-[0-9a-f]{16}-member"));
  const auto own = one.get(inside.path()).value();
  EXPECT_EQ(own.data, "me");
  EXPECT_EQ(own.stat.ephemeral_owner, one.session().id);
  EXPECT_EQ(one.exists(path + "/ready").value().ephemeral_owner, 0);
  EXPECT_EQ(nodes().size(), 2U);
  ASSERT_TRUE(inside.leave({.timeout = 30s}));
  EXPECT_THAT(nodes(), IsEmpty());
  EXPECT_EQ(code_of(inside.leave()), errc::ownership_lost) << "it has left";
  EXPECT_EQ(inside.path(), "");
}

TEST_F(Barriers, nobody_begins_before_all_are_in_and_nobody_ends_before_all_have_left) {
  constexpr int members = 5;
  constexpr int rounds = 8;
  std::array<std::atomic<int>, rounds> coming{};
  std::array<std::atomic<int>, rounds> going{};
  std::atomic<int> early = 0;
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < members; ++i) {
      all.emplace_back([&, i] {
        auto mine = round(i % 2 == 0 ? one : two, members);
        for (std::size_t k = 0; k < rounds; ++k) {
          ++coming[k];
          auto inside = mine.enter({.timeout = 60s});
          ASSERT_TRUE(inside) << inside.error().message();
          if (coming[k] != members) ++early;
          ++going[k];
          const auto left = inside->leave({.timeout = 60s});
          ASSERT_TRUE(left) << left.error().message();
          if (going[k] != members) ++early;
        }
      });
    }
  }
  EXPECT_EQ(early, 0);
  EXPECT_TRUE(eventually([&] { return nodes().empty(); }));
}

TEST_F(Barriers, a_ready_that_was_forgotten_lets_nobody_in) {
  ASSERT_TRUE(barrier(one).set());
  ASSERT_TRUE(one.create(path + "/ready"));
  EXPECT_EQ(code_of(round(one, 2).enter({.timeout = 200ms})), errc::timed_out);
  auto first = std::async(std::launch::async, [&] { return round(one, 2).enter({.timeout = 60s}).value(); });
  EXPECT_EQ(first.wait_for(100ms), std::future_status::timeout);
  auto second = round(two, 2).enter({.timeout = 60s}).value();
  auto inside = first.get();
  auto leaving = std::async(std::launch::async, [&] { return inside.leave({.timeout = 60s}); });
  EXPECT_TRUE(second.leave({.timeout = 60s}));
  EXPECT_TRUE(leaving.get());
  EXPECT_THAT(nodes(), IsEmpty());
}

TEST_F(Barriers, a_cancelled_enter_returns_at_once_and_leaves_nothing) {
  std::stop_source stop;
  auto waiting = std::async(std::launch::async, [&] { return round(one, 2).enter({.stop = stop.get_token()}); });
  ASSERT_TRUE(eventually([&] { return nodes().size() == 1; }));
  stop.request_stop();
  EXPECT_EQ(code_of(waiting.get()), errc::cancelled);
  EXPECT_TRUE(eventually([&] { return nodes().empty(); }));
}

TEST_F(Barriers, a_member_that_goes_without_leaving_holds_nobody_up) {
  auto entering = std::async(std::launch::async, [&] { return round(one, 2).enter({.timeout = 60s}).value(); });
  std::optional<barrier_member> other = round(two, 2).enter({.timeout = 60s}).value();
  auto inside = entering.get();
  EXPECT_EQ(code_of(other->leave({.timeout = 100ms})), errc::timed_out) << "we are inside";
  EXPECT_TRUE(inside.leave({.timeout = 60s}));

  entering = std::async(std::launch::async, [&] { return round(one, 2).enter({.timeout = 60s}).value(); });
  other = round(two, 2).enter({.timeout = 60s}).value();
  inside = entering.get();
  other.reset();
  EXPECT_TRUE(inside.leave({.timeout = 60s}));
}

TEST_F(Barriers, a_member_whose_session_ended_has_lost_its_place_and_holds_nobody_up) {
  auto entering = std::async(std::launch::async, [&] { return round(one, 2).enter({.timeout = 60s}).value(); });
  auto other = round(two, 2).enter({.timeout = 60s}).value();
  auto inside = entering.get();
  two.close();
  EXPECT_EQ(code_of(other.leave()), errc::closed);
  EXPECT_TRUE(inside.leave({.timeout = 60s}));
}

TEST_F(Barriers, callbacks_may_not_block_and_bad_input_is_refused) {
  auto inside = round(one, 1).enter({.timeout = 30s}).value();
  std::promise<std::vector<errc>> codes;
  auto ours = barrier(one);
  auto all = round(one, 1);
  one.async_exists("/", [&](const result<stat_t>&) {
    codes.set_value({code_of(ours.wait()), code_of(ours.set()), code_of(all.enter()), code_of(inside.leave())});
  });
  EXPECT_THAT(codes.get_future().get(), ::testing::Each(errc::would_deadlock));
  EXPECT_TRUE(inside.leave({.timeout = 30s})) << "it is inside still";
  EXPECT_EQ(code_of(round(one, 0).enter()), errc::invalid_argument);
  EXPECT_EQ(code_of(zkr::double_barrier(one, {.path = "bad", .member_count = 1, .id = "a"}).enter()),
            errc::invalid_path);
  EXPECT_EQ(code_of(zkr::barrier(one, {.path = "bad"}).wait()), errc::invalid_path);
  EXPECT_EQ(code_of(zkr::barrier({}, {.path = "/b"}).wait()), errc::closed);
  one.close();
  EXPECT_EQ(code_of(all.enter()), errc::closed);
  EXPECT_EQ(code_of(ours.wait()), errc::closed);
}

}  // namespace
}  // namespace zkr::testing
