#include <gtest/gtest.h>
#include <malloc.h>

#include <atomic>
#include <filesystem>
#include <mutex>
#include <vector>

#include "recipes/support/asked_meanwhile.hpp"
#include "support/eventually.hpp"
#include "support/other_process.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// Acquisitions that wait in hundreds and thousands: what one of them costs, what a release costs where many wait, and that
// they end.

namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool counts_memory = false;  // the allocator is the sanitizer's
#else
constexpr bool counts_memory = true;
#endif

/// Bytes that this process has allocated and not freed: ours and libzookeeper's, with what the allocator adds to each.
double allocated() { return static_cast<double>(mallinfo2().uordblks); }

std::ptrdiff_t threads() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), std::filesystem::directory_iterator());
}

/// Counts the contenders that wait behind another: their watch is there.
struct waiting_contenders final : observer {
  std::atomic<int> count = 0;
  std::atomic<int> watching_own = 0;
  void on_machine_step(const recipes::machine_step& step) override {
    watching_own += static_cast<int>(step.from == "waiting" && step.answered == "read");
    count += static_cast<int>(step.to == "waiting") - static_cast<int>(step.from == "waiting");
  }
};

/// Two clients: one that holds, and one on which many wait.
class crowd {
 public:
  explicit crowd(const std::string& hosts) : holder(connect(hosts, nullptr)), waiter(connect(hosts, contenders)) {}

  static std::string path(int lock) { return "/locks/" + std::to_string(lock); }
  void join(int lock) { mutex(waiter, {.path = path(lock)}).async_acquire(counted(), {.stop = stop_.get_token()}); }
  void join_readers(int lock) {
    shared_mutex(waiter, {.path = path(lock)}).async_acquire_shared(counted(), {.stop = stop_.get_token()});
  }
  bool all_wait() {
    return eventually([&] { return contenders->count == joined; }, 120s);
  }
  void cancel() { stop_.request_stop(); }
  void release() {
    const std::scoped_lock mine(guard_);
    held_.clear();
  }
  int nodes(int locks) {
    int all = 0;
    for (int i = 0; i < locks; ++i) all += holder.exists(path(i)).value().num_children;
    return all;
  }

  const std::shared_ptr<waiting_contenders> contenders = std::make_shared<waiting_contenders>();
  client holder;
  client waiter;
  int joined = 0;
  std::atomic<int> granted = 0;
  std::atomic<int> cancelled = 0;
  std::atomic<int> failed = 0;

 private:
  handler<held_lock> counted() {
    ++joined;
    return [this](result<held_lock> got) {
      if (got) {
        const std::scoped_lock mine(guard_);
        held_.push_back(*std::move(got));
        ++granted;
      } else if (got.error().code() == errc::cancelled) {
        ++cancelled;
      } else {
        ++failed;
      }
    };
  }
  static client connect(const std::string& hosts, std::shared_ptr<observer> told) {
    return client::connect({.hosts = hosts, .session_timeout = 30s * time_factor(), .observer = std::move(told)})
        .value();
  }
  std::stop_source stop_;
  std::mutex guard_;
  std::vector<held_lock> held_;  // guarded by guard_
};

TEST(ManyWaiters, ten_thousand_on_a_hundred_locks_take_two_kibibytes_each_and_no_thread_and_are_cancelled_at_once) {
  constexpr int locks = 100;
  constexpr int each = 100;
  const other_process zookeeper;  // so that its memory does not count
  crowd all(zookeeper.hosts());
  std::vector<held_lock> mine;
  for (int i = 0; i < locks; ++i) mine.push_back(mutex(all.holder, {.path = crowd::path(i)}).acquire().value());
  for (int i = 0; i < locks; ++i) all.join(i);
  ASSERT_TRUE(all.all_wait());
  const auto threads_before = threads();
  const auto before = allocated();
  // In one burst, the client's queues and buffers would grow by an amount that depends on the scheduler.
  for (int n = 1; n < each; ++n) {
    for (int i = 0; i < locks; ++i) all.join(i);
    ASSERT_TRUE(all.all_wait());
  }
  const auto bytes = (allocated() - before) / (locks * (each - 1));
  RecordProperty("bytes_a_waiter", std::to_string(bytes));
  EXPECT_EQ(threads(), threads_before);
  if (counts_memory) {
    EXPECT_LT(bytes, 2070);  // about 2,015 on Debian 12, and 20 more with GCC 16
  }

  all.cancel();
  EXPECT_TRUE(eventually([&] { return all.cancelled == all.joined; }, 60s));
  EXPECT_TRUE(eventually([&] { return all.nodes(locks) == locks; }, 60s)) << all.nodes(locks);
  EXPECT_EQ(all.failed, 0);
  EXPECT_EQ(all.granted, 0);
}

TEST(ManyWaiters, a_release_wakes_two_of_a_thousand) {
  constexpr int waiters = 1000;
  auto zookeeper = server::start().value();
  crowd all(zookeeper.connect_string());
  auto first = mutex(all.holder, {.path = crowd::path(0)}).acquire().value();
  for (int i = 0; i < waiters; ++i) all.join(0);
  ASSERT_TRUE(all.all_wait());
  const asked_meanwhile asked(zookeeper);
  first.release({}).value();
  constexpr int turns = 10;
  for (int turn = 1; turn <= turns; ++turn) {
    ASSERT_TRUE(eventually([&] { return all.granted == turn; }));
    ASSERT_TRUE(eventually([&] { return all.contenders->count == waiters - turn; }));
    if (turn < turns) all.release();
  }
  // The second in line checks its position and reads its predecessor. On a slow machine, it watches its own znode too.
  EXPECT_EQ(asked(asked_meanwhile::remove), turns);
  EXPECT_LE(asked(asked_meanwhile::list), turns);
  EXPECT_LE(asked(asked_meanwhile::read) + asked(asked_meanwhile::exists), 2 * turns + 1);
  EXPECT_TRUE(eventually([&] { return asked.events() >= turns && asked.events() <= 2 * turns; })) << asked.events();

  all.cancel();
  EXPECT_TRUE(eventually([&] { return all.cancelled == waiters - turns; }));
  all.release();
  EXPECT_TRUE(eventually([&] { return all.nodes(1) == 0; })) << all.nodes(1);
}

TEST(ManyWaiters, a_thousand_readers_behind_a_writer_are_let_in_without_a_request) {
  constexpr int readers = 1000;
  auto zookeeper = server::start().value();
  crowd all(zookeeper.connect_string());
  auto writer = shared_mutex(all.holder, {.path = crowd::path(0)}).acquire().value();
  for (int i = 0; i < readers; ++i) all.join_readers(0);
  ASSERT_TRUE(all.all_wait());
  ASSERT_TRUE(eventually([&] { return all.contenders->watching_own == readers; }));
  const asked_meanwhile asked(zookeeper);
  writer.release({}).value();
  EXPECT_TRUE(eventually([&] { return all.granted == readers; }));
  EXPECT_EQ(asked.cycle_requests(), 1) << "the writer's own removal";
  all.release();
  EXPECT_TRUE(eventually([&] { return all.nodes(1) == 0; })) << all.nodes(1);
}

}  // namespace
}  // namespace zkr::testing
