#include "transport/send_buffer.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>

// When the bytes of a connection leave, and in which order.
namespace zkr::transport::send_buffer_test {
namespace {

using flushes = send_buffer::flushes;
using trigger = send_buffer::trigger;

constexpr flushes at_once{.now = true};
constexpr flushes on_scheduler{.on_scheduler = true};
constexpr flushes after_batch{.at_batch_end = true, .by_timer = true};
constexpr flushes already_arranged{};

struct sending : ::testing::Test {
  send_buffer out;
  time_point now = time_point() + std::chrono::seconds(1);
  std::thread::id thread = std::this_thread::get_id();

  flushes submit_after(duration pause, std::size_t in_flight = 1) {
    out.bytes() += 'r';
    now += pause;
    return out.on_request(thread, now, in_flight, false);
  }
  flushes submit(std::size_t in_flight = 1) { return submit_after(send_buffer::in_a_row, in_flight); }
  flushes submit_in_batch(std::size_t bytes = 1) {
    out.bytes().append(bytes, 'r');
    return out.on_request(thread, now, 1, true);
  }

  /// Flushes into a stream that takes everything, and returns what it has got.
  std::string flush() {
    std::string written;
    if (!out.begin_flush()) return written;
    for (auto bytes = out.next_write(); !bytes.empty(); bytes = out.next_write()) {
      written += bytes;
      out.on_written(bytes.size());
    }
    EXPECT_FALSE(out.end_flush());
    return written;
  }
};

TEST_F(sending, requests_with_a_pause_between_them_leave_at_once) {
  for (int i = 0; i < 10; ++i) EXPECT_EQ(submit(), at_once);
}

TEST_F(sending, many_requests_in_flight_share_one_flush_on_the_scheduler) {
  EXPECT_EQ(submit(send_buffer::few_requests), at_once);
  EXPECT_EQ(submit(send_buffer::few_requests + 1), on_scheduler);
  EXPECT_EQ(submit(send_buffer::few_requests + 2), already_arranged);
  out.on_trigger(trigger::scheduler);
  EXPECT_EQ(submit(send_buffer::few_requests + 3), on_scheduler);
}

TEST_F(sending, a_quick_row_of_requests_goes_to_the_scheduler_until_the_thread_pauses) {
  for (int i = 0; i < send_buffer::few_in_a_row; ++i) EXPECT_EQ(submit_after(duration(1)), at_once);
  EXPECT_EQ(submit_after(duration(1)), on_scheduler);
  EXPECT_EQ(submit(), at_once);
}

TEST_F(sending, the_request_of_another_thread_ends_a_row) {
  for (int i = 0; i < send_buffer::few_in_a_row; ++i) EXPECT_EQ(submit_after(duration(1)), at_once);
  thread = {};
  EXPECT_EQ(submit_after(duration(1)), at_once);
}

TEST_F(sending, requests_wait_for_each_other_after_a_read_with_many_replies) {
  out.on_replies(send_buffer::few_requests + 1);
  EXPECT_EQ(submit(), on_scheduler);
  out.on_replies(send_buffer::few_requests);
  EXPECT_EQ(submit(), at_once);
}

TEST_F(sending, the_requests_of_a_batch_wait_for_its_end_or_for_one_timer) {
  EXPECT_EQ(submit_in_batch(), after_batch);
  EXPECT_EQ(submit_in_batch(), already_arranged);
  out.on_trigger(trigger::timer);
  EXPECT_EQ(submit_in_batch(), flushes{.by_timer = true});
  out.on_trigger(trigger::batch_end);
  EXPECT_EQ(submit_in_batch(), flushes{.at_batch_end = true});
}

TEST_F(sending, a_batch_holds_only_a_limited_number_of_bytes) {
  EXPECT_EQ(submit_in_batch(send_buffer::most_held_bytes - 1), after_batch);
  EXPECT_EQ(submit_in_batch(), at_once);
}

TEST_F(sending, a_waiting_batch_does_not_delay_a_request_from_outside) {
  EXPECT_EQ(submit_in_batch(), after_batch);
  EXPECT_EQ(submit(), at_once);
}

TEST_F(sending, each_byte_is_written_once) {
  EXPECT_FALSE(out.begin_flush());
  out.bytes() += "one";
  EXPECT_EQ(flush(), "one");
  EXPECT_FALSE(out.begin_flush());
  out.bytes() += "two";
  EXPECT_EQ(flush(), "two");
}

TEST_F(sending, the_flushing_thread_also_writes_what_others_append_meanwhile) {
  out.bytes() += "one";
  ASSERT_TRUE(out.begin_flush());
  const auto first = out.next_write();
  out.bytes().append(1000, 'x');
  EXPECT_FALSE(out.begin_flush());
  EXPECT_EQ(first, "one");
  out.on_written(first.size());
  EXPECT_EQ(out.next_write(), std::string(1000, 'x'));
}

TEST_F(sending, the_rest_of_a_partial_write_waits_for_the_stream_and_leaves_first) {
  out.bytes() += "abcdef";
  ASSERT_TRUE(out.begin_flush());
  EXPECT_EQ(out.next_write(), "abcdef");
  out.bytes() += "gh";
  out.on_written(2);
  EXPECT_EQ(out.next_write(), "");
  EXPECT_TRUE(out.end_flush());
  out.bytes() += "i";
  EXPECT_FALSE(out.begin_flush());
  out.on_writable();
  EXPECT_EQ(flush(), "cdefghi");
}

TEST_F(sending, a_flood_leaves_only_one_large_buffer) {
  constexpr auto large = 2 * send_buffer::largest_spare_bytes;
  out.bytes().append(large, 'x');
  ASSERT_TRUE(out.begin_flush());
  EXPECT_EQ(out.next_write().size(), large);
  out.bytes().append(large, 'y');
  out.on_written(large);
  out.on_written(out.next_write().size());
  EXPECT_FALSE(out.end_flush());
  EXPECT_GE(out.bytes().capacity(), large);

  out.bytes() += 'z';
  ASSERT_TRUE(out.begin_flush());
  EXPECT_EQ(out.next_write(), "z");
  EXPECT_LE(out.bytes().capacity(), send_buffer::largest_spare_bytes);
}

}  // namespace
}  // namespace zkr::transport::send_buffer_test
