#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <mutex>

#include "host/process_counts.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/testing/server_fixture.hpp"

// The cases of docs/client/process.md that hosts_test.cpp does not cross.
namespace zkr::testing::lifetime_test {

using namespace std::chrono_literals;
using lifetime = server_fixture<::testing::Test>;

TEST_F(lifetime, the_threads_end_with_the_last_client_although_a_lock_lives_on) {
  const auto before = thread_count();
  auto zk = connect({.runtime = runtime::create()});
  const auto lock = mutex(zk, {.path = "/lock"}).acquire().value();
  bool told = false;
  const std::stop_callback on_loss(lock.lost(), [&] { told = true; });
  zk = {};
  EXPECT_TRUE(told);
  EXPECT_TRUE(eventually([&] { return thread_count() <= before; }));  // /proc shows a joined thread a moment longer
}

TEST_F(lifetime, the_destructor_reports_a_handler_that_waits_for_the_caller_and_returns) {
  struct counter final : observer {
    void on_background_error(const error& problem) override { timeouts += problem.code() == errc::timed_out ? 1 : 0; }
    std::atomic<int> timeouts = 0;
  };
  const auto heard = std::make_shared<counter>();
  auto zk = connect({.observer = heard});
  auto other = connect();
  std::promise<void> go_on;
  std::atomic<int> completed = 0;
  zk.async_get("/", [until = go_on.get_future()](const result<node>&) { until.wait(); });
  zk.async_get("/", [&](const result<node>&) { ++completed; });
  zk = {};
  other = {};
  EXPECT_EQ(heard->timeouts, 1);
  go_on.set_value();
  EXPECT_TRUE(eventually([&] { return completed == 1; }));
}

TEST_F(lifetime, a_handler_may_destroy_its_client_and_the_later_handlers_follow) {
  auto zk = connect({.close_timeout = 1h});
  std::atomic<int> completed = 0;
  ASSERT_TRUE(zk.exists("/", {.watch = [&](const watch_event&) { ++completed; }}));
  operations(zk).async_get("/", [&](const result<node>&) {
    zk = {};
    EXPECT_EQ(completed++, 0);
  });
  EXPECT_TRUE(eventually([&] { return completed == 2; }));
}

}  // namespace zkr::testing::lifetime_test
