#include <gtest/gtest.h>

#include "sim/one_client.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"

// Change notifications with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

TEST(ChangesInSimulation, old_ones_are_removed_by_the_servers_clock) {
  one_client at;
  change_notifications changes(at.zk, {.path = "/changes", .retention = 1min});
  int heard = 0;
  const auto reading =
      changes.observe([&](const change_report& report) { heard += static_cast<int>(report.changes.size()); });
  const auto publish = [&] {
    ASSERT_TRUE(at.wait<std::int64_t>([&](auto done) { changes.async_publish("x", {}, std::move(done)); }));
    at.world.run_for(1s);
  };
  publish();
  at.world.run_for(58s);
  publish();
  EXPECT_EQ(at.world.nodes("/changes/").size(), 2U);
  at.world.run_for(10min);
  EXPECT_EQ(at.world.nodes("/changes/").size(), 2U) << "measured by the newest, not by a clock of ours";
  publish();
  EXPECT_EQ(at.world.nodes("/changes/").size(), 1U);
  EXPECT_EQ(heard, 3);
}

struct publishing_client : one_client {
  change_notifications changes{zk, {.path = "/deep/changes"}};

  result<std::int64_t> publish(std::string data, transaction update = {}, call_options how = {}) {
    return one_client::wait<std::int64_t>(
        [&](auto done) { changes.async_publish(std::move(data), std::move(update), std::move(done), how); });
  }
};

TEST(ChangesInSimulation, a_publication_is_applied_once_whatever_is_lost) {
  at_every_step<publishing_client>([](publishing_client& at, auto fault) {
    ASSERT_TRUE(at.create("/e", "0"));
    fault();
    for (int i = 1; i <= 2; ++i) {
      const auto zxid = at.publish("e", transaction().set("/e", std::to_string(i), i - 1));
      ASSERT_TRUE(zxid) << zxid.error().message();
      const auto now = at.get("/e").value();
      EXPECT_EQ(now.data, std::to_string(i));
      EXPECT_EQ(now.stat.mzxid, *zxid);
    }
    EXPECT_EQ(at.world.nodes("/deep/changes/").size(), 2U);
  });
}

TEST(ChangesInSimulation, a_session_that_ends_after_a_publication_was_sent_leaves_it_unknown) {
  publishing_client at;
  ASSERT_TRUE(at.publish("first"));
  at.world.lose_next_reply(at.process);
  std::optional<result<std::int64_t>> got;
  at.changes.async_publish("second", {}, [&](const result<std::int64_t>& answer) { got = answer; });
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::suspended; }));
  at.process.cut();
  ASSERT_TRUE(at.world.run_until([&] { return got.has_value(); }));
  EXPECT_EQ(got->error().code(), errc::session_lost);
  EXPECT_EQ(got->error().outcome(), outcome::unknown);
  at.process.heal();
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::connected; }));
  EXPECT_TRUE(at.publish("third")) << "with a receipt of the new session";
}

TEST(ChangesInSimulation, a_deadline_says_whether_the_publication_was_sent) {
  publishing_client at;
  ASSERT_TRUE(at.publish("first"));
  at.process.cut();
  const auto sent = at.publish("second", {}, {.timeout = 300ms});
  EXPECT_EQ(sent.error().code(), errc::timed_out);
  EXPECT_EQ(sent.error().outcome(), outcome::unknown);
  EXPECT_EQ(sent.error().operation(), "change_notifications");
}

}  // namespace
}  // namespace zkr::testing
