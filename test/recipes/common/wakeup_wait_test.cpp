#include <gtest/gtest.h>

#include <future>

#include "support/code_of.hpp"
#include "support/with_client.hpp"
#include "zkrecipes/wakeup.hpp"

namespace zkr::testing::wakeup_waits {
namespace {

using namespace std::chrono_literals;

using waiting_threads = with_client;

TEST_F(waiting_threads, each_see_every_change) {
  wakeup first;
  wakeup second = first;
  for (int round = 0; round < 2; ++round) {
    for (auto* one : {&first, &second}) {
      EXPECT_TRUE(one->wait()) << "the first wait does not sleep";
      EXPECT_EQ(code_of(one->wait({.timeout = 1ms})), errc::timed_out);
    }
    first();
    second();
  }
  ASSERT_TRUE(first.wait());
  first = wakeup();
  EXPECT_TRUE(first.wait({.timeout = 0s})) << "it has not waited for its new state";
}

TEST_F(waiting_threads, wake_at_a_stop_which_no_change_hides) {
  wakeup changed;
  ASSERT_TRUE(changed.wait());
  std::stop_source stop;
  const call_options until_stop{.timeout = duration::max(), .stop = stop.get_token()};
  auto sleeper = std::async(std::launch::async, [&] { return changed.wait(until_stop); });
  EXPECT_EQ(sleeper.wait_for(20ms), std::future_status::timeout);
  stop.request_stop();
  EXPECT_EQ(code_of(sleeper.get()), errc::cancelled);
  changed();
  EXPECT_EQ(code_of(changed.wait(until_stop)), errc::cancelled);
  EXPECT_TRUE(changed.wait()) << "the change is still there";
}

TEST_F(waiting_threads, must_not_be_those_of_callbacks) {
  std::promise<errc> end;
  zk.async_exists("/", [&](const auto& /*found*/) { end.set_value(code_of(wakeup().wait())); });
  EXPECT_EQ(end.get_future().get(), errc::would_deadlock);
}

}  // namespace
}  // namespace zkr::testing::wakeup_waits
