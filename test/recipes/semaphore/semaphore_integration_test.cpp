#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "recipes/support/with_server.hpp"
#include "zkrecipes/recipes/semaphore.hpp"

// The semaphore with the bundled server, real threads and libzookeeper.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::IsEmpty;
using ::testing::MatchesRegex;
using ::testing::SizeIs;

struct Semaphores : with_server {
  static semaphore permits(const operations& on, std::int32_t how_many, std::string id = "someone") {
    return {on, {.path = "/app/gate", .permits = how_many, .id = std::move(id)}};
  }
  std::vector<std::string> names(const std::string& of) { return names_in("/app/gate/" + of); }
  bool soon(std::size_t locks, std::size_t leases) {
    return eventually([&] { return names("locks").size() == locks && names("leases").size() == leases; });
  }
};

TEST_F(Semaphores, lays_its_nodes_out_as_curators_semaphore_does) {
  const std::string uuid = "_c_[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}-";
  auto held = permits(one, 1, "me").acquire().value();
  EXPECT_EQ(held.count(), 1);
  EXPECT_TRUE(soon(0, 1)) << "whoever has its permit gives the lock back";
  const auto leases = names("leases");
  EXPECT_THAT(leases.front(), MatchesRegex(uuid + "permits=[0-9]+-lease-0000000000"));
  EXPECT_EQ(held.path(), "/app/gate/leases/" + leases.front());
  const auto lease = one.get(held.path()).value();
  EXPECT_EQ(lease.data, "me");
  EXPECT_EQ(lease.stat.ephemeral_owner, one.session().id);
  EXPECT_EQ(lease.stat.czxid, held.fencing_token());

  std::stop_source stop;
  permits(two, 1).async_acquire([](const result<permit>&) {}, {.stop = stop.get_token()});
  ASSERT_TRUE(soon(1, 2));
  EXPECT_THAT(names("locks").front(), MatchesRegex(uuid + "1of[0-9]+-lock-0000000001"));
  stop.request_stop();
  EXPECT_TRUE(soon(0, 1));
}

TEST_F(Semaphores, as_many_hold_as_there_are_permits_and_the_next_follows) {
  auto first = permits(one, 2).acquire().value();
  auto second = permits(two, 2).acquire().value();
  auto waiting = std::async(std::launch::async, [&] { return permits(two, 2).acquire().value(); });
  ASSERT_TRUE(soon(1, 3));
  EXPECT_EQ(waiting.wait_for(3 * tick), std::future_status::timeout);
  second.release({}).value();
  const auto third = waiting.get();
  EXPECT_TRUE(first.held() && third.held());
  EXPECT_FALSE(second.held());
  EXPECT_TRUE(soon(0, 2));
}

TEST_F(Semaphores, several_permits_at_once_are_all_or_none) {
  auto single = permits(one, 3).acquire().value();
  EXPECT_FALSE(permits(two, 3).try_acquire({}, 3).value().has_value());
  auto pair = permits(two, 3).acquire({}, 2).value();
  EXPECT_EQ(pair.count(), 2);
  EXPECT_TRUE(soon(0, 3));
  auto waiting = std::async(std::launch::async, [&] { return permits(one, 3).acquire({}, 2).value(); });
  ASSERT_TRUE(soon(1, 5));
  single.release({}).value();
  ASSERT_TRUE(soon(1, 4));
  EXPECT_EQ(waiting.wait_for(3 * tick), std::future_status::timeout) << "one is not enough";
  pair.release({}).value();
  EXPECT_TRUE(waiting.get().held());
  EXPECT_TRUE(soon(0, 0));
}

TEST_F(Semaphores, threads_and_clients_in_a_crowd_are_never_too_many) {
  std::atomic<int> inside = 0;
  std::atomic<int> most = 0;
  std::atomic<int> cycles = 0;
  const auto work = [&](const client& on, std::int32_t count) {
    auto gate = permits(on, 3);
    for (int i = 0; i < 10; ++i) {
      const auto held = gate.acquire({}, count).value();
      const int now = inside += count;
      for (int seen = most; now > seen && !most.compare_exchange_weak(seen, now);) {
      }
      if (held.held()) ++cycles;
      inside -= count;
    }
  };
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < 6; ++i) all.emplace_back([&, i] { work(i % 2 == 0 ? one : two, i % 3 + 1); });
  }
  EXPECT_EQ(most, 3) << "all of them were used, and no more";
  EXPECT_EQ(cycles, 60);
  EXPECT_TRUE(soon(0, 0));
}

TEST_F(Semaphores, trying_does_not_wait_for_others_and_leaves_nothing) {
  auto held = permits(one, 1).try_acquire().value();
  ASSERT_TRUE(held && held->held());
  EXPECT_FALSE(permits(two, 1).try_acquire().value().has_value());
  std::promise<bool> had;
  permits(two, 1).async_try_acquire([&](const result<std::optional<permit>>& outcome) {
    had.set_value(outcome.has_value() && outcome->has_value());
  });
  EXPECT_FALSE(had.get_future().get());
  EXPECT_TRUE(soon(0, 1));
  held->release({}).value();
  EXPECT_TRUE(permits(two, 1).try_acquire().value());
  EXPECT_TRUE(soon(0, 0));
}

TEST_F(Semaphores, only_the_first_in_line_watches_the_leases) {
  auto held = permits(one, 1).acquire().value();
  std::stop_source stop;
  std::atomic<int> ended = 0;
  constexpr int waiters = 5;
  for (int i = 0; i < waiters; ++i) {
    permits(two, 1).async_acquire([&](const result<permit>&) { ++ended; }, {.stop = stop.get_token()});
  }
  ASSERT_TRUE(soon(waiters, 2)) << "a lock's node each, one lease of the first";
  EXPECT_TRUE(eventually([&] { return zk.statistics().watches == waiters - 1; }))
      << "one on the leases, and three on contenders";
  stop.request_stop();
  EXPECT_TRUE(eventually([&] { return ended == waiters; }));
  EXPECT_TRUE(soon(0, 1));
}

TEST_F(Semaphores, costs_seven_requests_a_cycle_without_contention) {
  permits(one, 1).acquire().value().release({}).value();  // the directories are there, the lease is warm
  ASSERT_TRUE(soon(0, 0));
  const auto count = [&](int code) { return zk.statistics().requests[code]; };
  constexpr int create2 = 15, list = 12, remove = 2;
  const auto creates = count(create2);
  const auto lists = count(list);
  const auto removes = count(remove);
  constexpr int cycles = 10;
  for (int i = 0; i < cycles; ++i) permits(one, 1).acquire().value().release({}).value();
  EXPECT_EQ(count(create2) - creates, 2 * cycles);
  EXPECT_EQ(count(list) - lists, 3 * cycles);
  EXPECT_TRUE(eventually([&] { return count(remove) - removes == 2 * cycles; }));
}

TEST_F(Semaphores, a_lost_session_is_known_and_the_next_follows) {
  auto first = permits(one, 1).acquire().value();
  auto waiting = std::async(std::launch::async, [&] { return permits(two, 1).acquire().value(); });
  ASSERT_TRUE(soon(1, 2));
  const auto lost = first.lost();
  zk.expire_session(one.session().id);
  EXPECT_TRUE(waiting.get().held());
  EXPECT_TRUE(eventually([&] { return lost.stop_requested() && !first.held(); }));
  EXPECT_EQ(code_of(first.release()), errc::ownership_lost);
}

TEST_F(Semaphores, a_lease_that_somebody_removes_is_lost) {
  auto held = permits(one, 1).acquire().value();
  const auto lost = held.lost();
  two.remove(held.path()).value();
  EXPECT_TRUE(eventually([&] { return lost.stop_requested() && !held.held(); }));
}

TEST_F(Semaphores, two_who_are_first_in_line_do_not_wait_for_each_other) {
  auto held = permits(one, 1).acquire().value();
  auto first = std::async(std::launch::async, [&] { return permits(two, 1).acquire().value(); });
  ASSERT_TRUE(soon(1, 2));
  one.remove("/app/gate/locks/" + names("locks").front()).value();  // an administrator's mistake
  auto second = std::async(std::launch::async, [&] { return permits(two, 1).acquire().value(); });
  ASSERT_TRUE(soon(1, 3));
  held.release({}).value();
  EXPECT_TRUE(first.get().held());
  EXPECT_TRUE(second.get().held());
}

TEST_F(Semaphores, contenders_say_who_holds) {
  EXPECT_THAT(permits(one, 2).contenders().value(), IsEmpty());
  const auto a = permits(one, 2, "a").acquire().value();
  const auto b = permits(two, 2, "b").acquire().value();
  std::stop_source stop;
  permits(two, 2, "c").async_acquire([](const result<permit>&) {}, {.stop = stop.get_token()});
  ASSERT_TRUE(soon(1, 3));
  const auto all = permits(one, 2).contenders().value();
  ASSERT_THAT(all, SizeIs(3));
  EXPECT_EQ(all[0], (lock_contender{"a", a.path(), a.fencing_token(), true}));
  EXPECT_EQ(all[1], (lock_contender{"b", b.path(), b.fencing_token(), true}));
  EXPECT_EQ(all[2].id, "c");
  EXPECT_FALSE(all[2].holds);
  stop.request_stop();
  EXPECT_TRUE(soon(0, 2));
}

TEST_F(Semaphores, bad_input_callbacks_and_a_closed_client_are_refused) {
  EXPECT_EQ(code_of(semaphore(one, {.path = "gate"}).acquire()), errc::invalid_path);
  EXPECT_EQ(code_of(permits(one, 0).acquire()), errc::invalid_argument);
  EXPECT_EQ(code_of(permits(one, 0).contenders()), errc::invalid_argument);
  for (const std::int32_t count : {-1, 0, 3}) {
    EXPECT_EQ(code_of(permits(one, 2).acquire({}, count)), errc::invalid_argument) << count;
    EXPECT_EQ(code_of(permits(one, 2).try_acquire({}, count)), errc::invalid_argument) << count;
  }
  std::promise<errc> code;
  one.async_exists("/", [&](const result<stat_t>&) { code.set_value(code_of(permits(one, 1).acquire())); });
  EXPECT_EQ(code.get_future().get(), errc::would_deadlock);
  one.close();
  EXPECT_EQ(code_of(permits(one, 1).acquire()), errc::closed);
  EXPECT_EQ(code_of(semaphore({}, {.path = "/l"}).try_acquire()), errc::closed);
}

TEST_F(Semaphores, an_acl_that_forbids_it_fails_and_leaves_nothing) {
  (void)one.create("/sealed", "", {.acl = read_acl()}).value();
  EXPECT_EQ(code_of(semaphore(one, {.path = "/sealed"}).acquire()), errc::no_auth);
  EXPECT_THAT(one.children("/sealed").value().names, IsEmpty());
}

}  // namespace
}  // namespace zkr::testing
