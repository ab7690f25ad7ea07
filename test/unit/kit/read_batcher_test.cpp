#include "kit/read_batcher.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <random>
#include <string>

namespace zkr::recipes {
namespace {

using urgency = read_batcher::urgency;

/// How many reads fit the budget while no size is known.
constexpr std::size_t first_batch = read_budget::most_bytes / size_estimate::largest;

struct batched_reads : ::testing::Test {
  void add(std::size_t count) {
    for (; count > 0; --count, ++added) reads.add(added, {.path = "/t/" + std::to_string(added)});
  }
  read_batcher::batch take(urgency when = urgency::may_wait) { return reads.take(when, 0, window); }
  void reply_to(const read_batcher::batch& sent, std::size_t bytes = 1) {
    node found;
    found.data.resize(bytes);
    EXPECT_EQ(reads.begin_replies(sent, std::vector<result<node>>(sent.size(), found)).size(), sent.size());
    EXPECT_TRUE(take().empty()) << "the reads that these replies cause are to share a request";
    reads.end_replies();
  }

  read_batcher reads;
  std::size_t window = 1'000'000;
  tag added = 0;
};

TEST_F(batched_reads, have_no_watch_and_stay_inside_the_chroot) {
  EXPECT_TRUE(read_batcher::accepts({.path = "/a"}));
  EXPECT_FALSE(read_batcher::accepts({.path = "/a", .watch = true}));
  EXPECT_FALSE(read_batcher::accepts({.path = "/a", .beyond_chroot = true}));
}

TEST_F(batched_reads, wait_for_the_budget_unless_another_request_follows) {
  add(100);
  EXPECT_EQ(take().size(), first_batch);
  EXPECT_TRUE(take().empty());
  EXPECT_EQ(take(urgency::at_once).size(), first_batch);
}

TEST_F(batched_reads, are_overtaken_only_by_a_plain_list_of_a_later_step) {
  const request list{0, list_children{.path = "/t"}};
  add(1);
  EXPECT_FALSE(reads.may_be_overtaken_by(list));
  reads.begin_step();
  EXPECT_TRUE(reads.may_be_overtaken_by(list));
  EXPECT_FALSE(reads.may_be_overtaken_by({0, list_children{.path = "/t", .watch = true}}));
  EXPECT_FALSE(reads.may_be_overtaken_by({0, remove_node{.path = "/t"}}));
}

TEST_F(batched_reads, grow_with_small_replies_and_shrink_after_a_reconnect) {
  add(100);
  reply_to(take());
  const auto second = take();
  EXPECT_GT(second.size(), first_batch);
  reply_to(second);
  reads.on_connected(false);
  EXPECT_EQ(take().size(), first_batch);
}

TEST_F(batched_reads, fill_the_send_window_in_two_halves) {
  add(1000);
  for (int i = 0; i < 3; ++i) reply_to(take());
  window = 100;
  EXPECT_EQ(take().size(), 50U);
  EXPECT_EQ(take().size(), 50U);
  EXPECT_TRUE(take().empty());
  EXPECT_EQ(take(urgency::at_once).size(), 50U);
}

TEST_F(batched_reads, end_with_their_session) {
  add(100);
  const auto sent = take();
  reads.on_connected(true);
  EXPECT_TRUE(take(urgency::at_once).empty());
  EXPECT_DEATH(reply_to(sent), "batched_in_flight_");
}

TEST_F(batched_reads, are_sent_again_one_by_one_if_batches_are_unsupported) {
  add(100);
  EXPECT_EQ(reads.begin_replies(take(), error(errc::connection_loss)).size(), first_batch);
  reads.end_replies();
  EXPECT_TRUE(reads.shares_requests());

  EXPECT_TRUE(reads.begin_replies(take(), error(errc::unsupported)).empty());
  reads.end_replies();
  const auto rest = take();
  ASSERT_EQ(rest.size(), 100 - first_batch);
  EXPECT_EQ(rest.front().tag, first_batch);
  reads.on_connected(true);
  EXPECT_FALSE(reads.shares_requests());
}

TEST_F(batched_reads, are_at_most_a_thousand_and_go_one_by_one_after_a_rejection) {
  add(5000);
  auto batch = take();
  for (; batch.size() < 1000; batch = take()) reply_to(batch);
  EXPECT_EQ(batch.size(), 1000U);
  const auto first = batch.front().tag;
  EXPECT_TRUE(reads.begin_replies(std::move(batch), error(errc::bad_arguments)).empty());
  reads.end_replies();
  EXPECT_FALSE(reads.shares_requests());
  EXPECT_EQ(take().size(), 5000 - first);
}

TEST_F(batched_reads, are_sent_once_and_in_order_under_random_events) {
  std::mt19937 random(1);
  std::deque<read_batcher::batch> in_flight;
  tag sent = 0;
  for (int step = 0; step < 2000 || !in_flight.empty(); ++step) {
    if (step < 2000) add(random() % 5);
    window = 1 + random() % 40;
    if (random() % 10 == 0) reads.on_connected(false);
    if (random() % 2 == 0 && !in_flight.empty()) {
      reply_to(in_flight.front(), random() % 20 == 0 ? 500'000 : 10);
      in_flight.pop_front();
    }
    const auto when = random() % 20 == 0 ? urgency::at_once : urgency::may_wait;
    for (auto batch = take(when); !batch.empty(); batch = take(when)) {
      for (const auto& read : batch) ASSERT_EQ(read.tag, sent++);
      in_flight.push_back(batch);
    }
    ASSERT_TRUE(when == urgency::may_wait || sent == added);
  }
  EXPECT_EQ(sent, added);
}

}  // namespace
}  // namespace zkr::recipes
