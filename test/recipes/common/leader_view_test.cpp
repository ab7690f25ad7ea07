#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "support/eventually.hpp"
#include "support/in_child.hpp"
#include "support/with_client.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/wakeup.hpp"

namespace zkr::testing::views_of_terms {
namespace {

using namespace std::chrono_literals;

template <typename Election>
struct leader_views : with_client {
  Election election{zk, {.path = "/role", .id = "a"}};
};
using elections = ::testing::Types<leader_election, claim_election>;
TYPED_TEST_SUITE(leader_views, elections, );

bool is_fresh(const leader_view& view) { return view.leader().state == freshness::fresh; }

TYPED_TEST(leader_views, are_updated_before_their_waiter_wakes) {
  wakeup changed;
  const auto view = this->election.observe(changed);
  const call_options limit{.timeout = 20s * time_factor()};
  for (int term = 0; term < 50; ++term) {
    auto lead = this->election.campaign().value();
    while (!view.leader().leader) ASSERT_TRUE(changed.wait(limit));
    EXPECT_EQ(view.leader().leader->fencing_token, lead.fencing_token());
    ASSERT_TRUE(lead.resign());
    while (view.leader().leader) ASSERT_TRUE(changed.wait(limit));
  }
}

TYPED_TEST(leader_views, are_suspended_whenever_they_are_not_updated) {
  EXPECT_FALSE(is_fresh(leader_view()));
  const auto lead = this->election.campaign().value();
  auto view = this->election.observe();
  ASSERT_TRUE(eventually([&] { return is_fresh(view); }));
  EXPECT_EQ(in_child([&] { return is_fresh(view) ? 1 : 0; }), 0);
  view.cancel();
  EXPECT_FALSE(is_fresh(view));
  EXPECT_EQ(view.leader().leader.value().id, "a");

  view = this->election.observe();
  ASSERT_TRUE(eventually([&] { return is_fresh(view); }));
  this->zk.close();
  EXPECT_TRUE(eventually([&] { return !is_fresh(view); }));
}

TYPED_TEST(leader_views, fire_replaced_for_another_term_or_none) {
  EXPECT_FALSE(leader_view().leader().replaced.stop_possible());
  const auto view = this->election.observe();
  auto former = view.leader().replaced;
  for (int term = 0; term < 2; ++term) {  // Both terms have the same ID.
    auto lead = this->election.campaign().value();
    ASSERT_TRUE(eventually([&] { return view.leader().leader && former.stop_requested(); }));
    const auto seen = view.leader();
    EXPECT_FALSE(seen.replaced.stop_requested());
    std::atomic<bool> has_seen_next = false;
    const std::stop_callback reads(seen.replaced, [&] { has_seen_next = !view.leader().leader; });
    ASSERT_TRUE(lead.resign());
    ASSERT_TRUE(eventually([&] { return has_seen_next.load(); }));
    former = view.leader().replaced;
  }
}

TYPED_TEST(leader_views, do_not_fire_replaced_while_the_term_goes_on) {
  auto lead = this->election.campaign().value();
  auto reader = this->connect();
  std::atomic<int> outages = 0;
  auto view = TypeParam(reader, {.path = "/role"}).observe([&](const leader_change& now) {
    if (now.state != freshness::fresh) ++outages;
  });
  ASSERT_TRUE(eventually([&] { return is_fresh(view); }));
  const auto replaced = view.leader().replaced;
  ASSERT_TRUE(lead.set_data("moved"));
  ASSERT_TRUE(eventually([&] { return view.leader().leader.value().id == "moved"; }));
  this->host.drop_connections();
  ASSERT_TRUE(eventually([&] { return outages > 0 && is_fresh(view); }));
  reader.close();
  ASSERT_TRUE(eventually([&] { return view.leader().problem.has_value(); }));
  view = {};
  EXPECT_FALSE(replaced.stop_requested());
}

TYPED_TEST(leader_views, can_be_kept_as_a_subscription) {
  std::atomic<bool> has_leader = false;
  const auto note = [&](const leader_change& now) { has_leader = now.leader.has_value(); };
  // NOLINTNEXTLINE(cppcoreguidelines-slicing): the test is about that conversion
  const subscription kept = this->election.observe(note);
  const auto lead = this->election.campaign().value();
  EXPECT_TRUE(eventually([&] { return has_leader.load(); }));
}

TYPED_TEST(leader_views, can_be_read_by_their_handler_during_their_destruction) {
  std::promise<void> running;
  std::atomic<bool> has_read = false;
  leadership lead;
  {
    const leader_view view = this->election.observe([&](const leader_change& now) {
      if (!now.leader) return;
      running.set_value();
      while (view.active()) std::this_thread::sleep_for(1ms);  // until the destructor waits for this handler
      has_read = view.leader().leader.has_value();
    });
    lead = this->election.campaign().value();
    running.get_future().wait();
  }
  EXPECT_TRUE(has_read);
}

}  // namespace
}  // namespace zkr::testing::views_of_terms
