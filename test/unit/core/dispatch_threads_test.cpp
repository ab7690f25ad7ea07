#include "core/dispatch_threads.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>
#include <vector>

#include "core/event_loop.hpp"
#include "core/virtual_scheduler.hpp"
#include "support/eventually.hpp"

namespace zkr::detail {
namespace {

using testing::eventually;

void nothing() {}

TEST(dispatch_threads, work_that_blocks_holds_up_no_other) {
  boot_scheduler clock("clock");
  std::promise<void> end;
  const auto ended = end.get_future().share();
  std::promise<void> run;
  std::atomic<int> blocked = 0;
  dispatch_threads threads(clock, "dispatch", nothing);
  for (int i = 0; i < 5; ++i) {
    threads.execute([&blocked, ended] {
      ++blocked;
      ended.wait();
    });
  }
  threads.execute([&run] { run.set_value(); });
  EXPECT_EQ(run.get_future().wait_for(std::chrono::seconds(10) * testing::time_factor()), std::future_status::ready);
  // The tasks leave the queue in order, but their threads may run in any order.
  EXPECT_TRUE(eventually([&] { return blocked == 5; }));
  end.set_value();
}

TEST(dispatch_threads, one_is_enough_while_work_gets_on) {
  virtual_scheduler clock;  // all looks happen in this test
  dispatch_threads threads(clock, "dispatch", nothing);
  std::vector<int> order;  // unsynchronised on purpose: there is one thread
  std::promise<void> last;
  for (int i = 0; i < 5000; ++i) {
    threads.execute([&order, &last, i] {
      order.push_back(i);
      if (i == 4999) last.set_value();
    });
  }
  last.get_future().wait();
  for (int i = 0; i < 5000; ++i) ASSERT_EQ(order[static_cast<std::size_t>(i)], i);
  clock.run_for(std::chrono::seconds(1));
  EXPECT_EQ(threads.count(), 1U);
}

TEST(dispatch_threads, those_that_are_not_needed_end) {
  boot_scheduler clock("clock");
  std::promise<void> end;
  const auto ended = end.get_future().share();
  dispatch_threads threads(clock, "dispatch", nothing);
  for (int i = 0; i < 3; ++i) threads.execute([ended] { ended.wait(); });
  EXPECT_TRUE(eventually([&] { return threads.count() >= 3; }));
  end.set_value();
  EXPECT_TRUE(eventually([&] { return threads.count() == 1; }));
  std::promise<bool> run;
  threads.execute([&] { run.set_value(threads.on_thread()); });
  EXPECT_TRUE(run.get_future().get());
  EXPECT_FALSE(threads.on_thread());
}

TEST(dispatch_threads, what_waits_is_run_before_they_end) {
  std::atomic<int> done = 0;
  {
    virtual_scheduler clock;
    dispatch_threads threads(clock, "dispatch", nothing);
    for (int i = 0; i < 100; ++i) threads.execute([&done] { ++done; });
  }
  EXPECT_EQ(done, 100);
}

}  // namespace
}  // namespace zkr::detail
