#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <mutex>
#include <set>
#include <thread>

#include "recipes/support/with_any_server.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/tree.hpp"

// Change notifications with real threads and libzookeeper, on either server.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

/// What a reader has told.
struct ear {
  std::mutex mutex;
  std::vector<change_notice> changes;
  std::vector<errc> problems;
  int reports = 0;
  int missed = 0;
  subscription reading;

  explicit ear(change_notifications of) {
    reading = of.observe([this](const change_report& report) {
      const std::scoped_lock lock(mutex);
      ++reports;
      changes.insert(changes.end(), report.changes.begin(), report.changes.end());
      if (report.may_have_missed) ++missed;
      if (report.problem) problems.push_back(report.problem->code());
    });
  }
  std::vector<std::string> data() {
    const std::scoped_lock lock(mutex);
    std::vector<std::string> all;
    for (const auto& one : changes) all.push_back(one.data);
    return all;
  }
  bool hears(std::size_t count) {
    return eventually([&] { return data().size() >= count; });
  }
  bool has_begun() {
    return eventually([&] {
      const std::scoped_lock lock(mutex);
      return reports > 0;
    });
  }
};

struct Changes : with_any_server {
  Changes() : with_any_server({.session_timeout = 4s}) {}

  const std::string path = folder + "/config/changes";
  const std::string entity = folder + "/entity";

  [[nodiscard]] change_notifications changes(const operations& on,
                                             std::optional<duration> retention = std::chrono::minutes(15)) const {
    return {on, {.path = path, .prefix = "config_change_", .retention = retention}};
  }
  std::vector<std::string> names() {
    auto all = one.children(path).value().names;
    std::sort(all.begin(), all.end());
    return all;
  }
};

TEST_F(Changes, a_change_and_its_notification_are_one_transaction) {
  ASSERT_TRUE(one.create(entity, "old"));
  const auto zxid = changes(one).publish("it changed", transaction().set(entity, "new", 0)).value();
  EXPECT_EQ(one.get(entity).value().data, "new");
  EXPECT_EQ(one.get(entity).value().stat.mzxid, zxid);
  EXPECT_THAT(names(), ElementsAre("config_change_0000000000"));
  const auto notification = one.get(path + "/config_change_0000000000").value();
  EXPECT_EQ(notification.data, "it changed");
  EXPECT_EQ(notification.stat.czxid, zxid);
  EXPECT_EQ(notification.stat.ephemeral_owner, 0);

  const auto refused = changes(one).publish("no", transaction().check(folder).set(entity, "newer", 0));
  EXPECT_EQ(code_of(refused), errc::bad_version);
  EXPECT_EQ(refused.error().failed_operation(), 1U);
  EXPECT_EQ(refused.error().outcome(), outcome::not_applied);
  EXPECT_THAT(names(), ElementsAre("config_change_0000000000"));
  EXPECT_EQ(one.get(entity).value().data, "new");
}

TEST_F(Changes, are_applied_only_by_the_holder_of_a_grant_where_it_is_asked_for) {
  mutex lock(one, {.path = folder + "/lock"});
  auto held = lock.acquire().value();
  EXPECT_TRUE(changes(one).publish("mine", transaction().only_while(held)));
  transaction late;
  late.only_while(held);
  ASSERT_TRUE(held.release({}));
  EXPECT_EQ(code_of(changes(one).publish("too late", std::move(late))), errc::ownership_lost);
  EXPECT_EQ(names().size(), 1U);
}

TEST_F(Changes, readers_hear_what_is_there_and_what_comes_each_once_and_in_order) {
  auto mine = changes(one);
  ASSERT_TRUE(mine.publish("0"));
  ear early(changes(one));
  ear far(changes(two));
  ASSERT_TRUE(early.hears(1) && far.hears(1));
  std::vector<std::string> expected = {"0"};
  for (int i = 1; i < 20; ++i) {
    expected.push_back(std::to_string(i));
    ASSERT_TRUE(mine.publish(expected.back()));
  }
  EXPECT_TRUE(early.hears(20) && far.hears(20));
  EXPECT_EQ(early.data(), expected);
  EXPECT_EQ(far.data(), expected);
  ear late(changes(two));
  EXPECT_TRUE(late.hears(20));
  EXPECT_EQ(late.data(), expected);
  EXPECT_EQ(early.missed, 1);
  EXPECT_EQ(far.missed, 1);
}

TEST_F(Changes, of_many_publishers_at_once_none_is_lost_and_none_comes_twice) {
  ear reading(changes(two));
  ASSERT_TRUE(reading.has_begun());
  constexpr int each = 10;
  {
    std::vector<std::jthread> all;
    for (int who = 0; who < 4; ++who) {
      all.emplace_back([this, who] {
        auto mine = changes(who % 2 == 0 ? one : two);
        for (int i = 0; i < each; ++i) ASSERT_TRUE(mine.publish(std::to_string(who * each + i), {}, {.timeout = 60s}));
      });
    }
  }
  ASSERT_TRUE(reading.hears(4 * each));
  auto heard = reading.data();
  EXPECT_EQ(std::set<std::string>(heard.begin(), heard.end()).size(), heard.size());
  EXPECT_TRUE(eventually([&] {
    const auto receipts = one.children(path + "-receipts");
    return receipts ? receipts->names.empty() : receipts.error().code() == errc::no_node;
  })) << "receipts are left behind";
}

TEST_F(Changes, a_directory_that_is_removed_and_made_anew_is_heard_from_its_beginning) {
  auto mine = changes(one);
  for (const auto* data : {"a", "b"}) ASSERT_TRUE(mine.publish(data));
  ear reading(changes(two));
  ASSERT_TRUE(reading.hears(2));
  ASSERT_TRUE(remove_tree(one, path, {.including_ephemerals = true}));
  ASSERT_TRUE(mine.publish("c"));
  EXPECT_THAT(names(), ElementsAre("config_change_0000000000"));
  ASSERT_TRUE(reading.hears(3));
  EXPECT_THAT(reading.data(), ElementsAre("a", "b", "c"));
  EXPECT_GT(reading.missed, 1);
}

TEST_F(Changes, retention_is_how_much_older_than_the_newest_they_may_be) {
  auto mine = changes(one);
  for (const auto* data : {"a", "b", "c"}) ASSERT_TRUE(mine.publish(data));
  ear keeping(changes(two, std::nullopt));
  ear patient(changes(two));
  ASSERT_TRUE(keeping.hears(3) && patient.hears(3));
  EXPECT_EQ(names().size(), 3U);
  ear removing(changes(two, 0s));
  EXPECT_TRUE(eventually([&] { return names() == std::vector<std::string>{"config_change_0000000002"}; }));
  ASSERT_TRUE(removing.hears(3)) << "they are removed before they are told";
  EXPECT_THAT(removing.data(), ElementsAre("a", "b", "c"));
  ASSERT_TRUE(mine.publish("d"));
  EXPECT_TRUE(keeping.hears(4) && removing.hears(4));
}

TEST_F(Changes, acl_is_that_of_the_nodes_and_parent_acl_that_of_their_parents) {
  const acl_list nodes{{perms::all, "world", "anyone"}, {perms::read, "ip", "127.0.0.1"}};
  const acl_list parents{{perms::all, "world", "anyone"}, {perms::admin, "ip", "127.0.0.1"}};
  change_notifications mine(
      one,
      {.path = path, .prefix = "config_change_", .receipts = folder + "/here", .acl = nodes, .parent_acl = parents});
  ASSERT_TRUE(mine.publish("x"));
  EXPECT_EQ(one.get_acl(path + "/" + names().front()).value().acl, nodes);
  const auto receipts = one.children(folder + "/here").value().names;
  ASSERT_EQ(receipts.size(), 1U) << "receipts are where the option says";
  EXPECT_EQ(one.get_acl(folder + "/here/" + receipts.front()).value().acl, nodes);
  for (const auto& made : {folder + "/config", path, folder + "/here"})
    EXPECT_EQ(one.get_acl(made).value().acl, parents);
}

TEST_F(Changes, prefix_is_what_the_names_begin_with_and_must_be_one) {
  change_notifications mine(one, {.path = path, .prefix = "isr_change_"});
  ASSERT_TRUE(mine.publish("x"));
  EXPECT_THAT(names(), ElementsAre("isr_change_0000000000"));
  for (const auto* prefix : {"", "a/b"}) {
    EXPECT_EQ(code_of(change_notifications(one, {.path = path, .prefix = prefix}).publish("x")),
              errc::invalid_argument);
  }
}

TEST_F(Changes, what_cannot_be_is_refused_and_told_to_readers) {
  EXPECT_EQ(code_of(change_notifications(one, {.path = "no/path"}).publish("x")), errc::invalid_path);
  const change_notifications inside(one, {.path = path, .receipts = path + "/receipts"});
  EXPECT_EQ(code_of(change_notifications(inside).publish("x")), errc::invalid_argument);
  ear refused(inside);
  EXPECT_TRUE(eventually([&] {
    const std::scoped_lock lock(refused.mutex);
    return refused.problems == std::vector{errc::invalid_argument};
  }));
  ear reading(changes(two));
  ASSERT_TRUE(reading.has_begun());
  two.close();
  EXPECT_TRUE(eventually([&] {
    const std::scoped_lock lock(reading.mutex);
    return reading.problems == std::vector{errc::closed};
  }));
  EXPECT_EQ(code_of(changes(two).publish("x")), errc::closed);
}

TEST_F(Changes, a_subscription_that_is_destroyed_is_called_no_more) {
  int calls = 0;
  {
    const auto reading = changes(one).observe([&](const change_report&) { ++calls; });
  }
  const int before = calls;
  ASSERT_TRUE(changes(one).publish("x"));
  ear other(changes(one));
  ASSERT_TRUE(other.hears(1));
  EXPECT_EQ(calls, before);
}

}  // namespace
}  // namespace zkr::testing
