#include "client/calls/call_queue.hpp"

#include <gtest/gtest.h>

namespace zkr::detail {
namespace {

struct idle_call final : call {
  [[nodiscard]] wire::request encode() const override { return {}; }
  void succeed(const wire::reply&) override {}
  void fail(error) override {}
  void deliver() override {}
};

struct queued_calls : ::testing::Test {
  enum class of { user, library, heartbeat };

  std::shared_ptr<call> add(std::string name, of whom = of::user) {
    auto one = std::make_shared<idle_call>();
    one->path = std::move(name);
    one->internal = whom != of::user;
    one->urgent = whom == of::heartbeat;
    queue.add(one);
    return one;
  }
  /// The names of all for which there is room.
  std::string send(std::size_t max_in_flight = 100) {
    std::string names;
    while (const auto one = queue.next(sent, max_in_flight, ended)) {
      names += one->path;
      sent.add(one);
    }
    return names;
  }

  call_queue queue;
  in_flight_table sent;
  call_queue::calls ended;
};

TEST_F(queued_calls, go_in_order_behind_urgent_ones) {
  add("a");
  add("b", of::library);
  add("c", of::heartbeat);
  EXPECT_EQ(send(), "cab");
  EXPECT_FALSE(queue.has_to_send());
}

TEST_F(queued_calls, of_the_library_pass_users_who_wait_for_room) {
  add("a");
  add("b");
  add("c", of::library);
  EXPECT_EQ(send(1), "ac");
  EXPECT_EQ(queue.users(), 1);
  EXPECT_EQ(send(2), "b");
}

TEST_F(queued_calls, that_have_ended_are_not_sent) {
  const auto late = add("a");
  add("b");
  queue.ends(*late);
  late->at = call::stage::done;
  EXPECT_EQ(send(), "b");
  EXPECT_EQ(ended, call_queue::calls{late});
  EXPECT_EQ(queue.users(), 0);
}

TEST_F(queued_calls, that_were_refused_wait_for_the_transports_next_event) {
  add("a");
  add("b");
  queue.put_back(queue.next(sent, 1, ended));
  queue.refused_in(queue.epoch());
  EXPECT_EQ(send(), "");
  queue.transport_changed();
  EXPECT_EQ(send(), "ab");
}

TEST_F(queued_calls, do_not_wait_for_an_event_that_has_overtaken_the_refusal) {
  add("a");
  const auto asked_in = queue.epoch();
  queue.transport_changed();
  queue.refused_in(asked_in);
  EXPECT_EQ(send(), "a");
}

}  // namespace
}  // namespace zkr::detail
