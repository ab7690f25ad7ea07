#include "zkrecipes/grant_slot.hpp"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>
#include <vector>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "support/in_child.hpp"
#include "support/with_client.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/stderr_observer.hpp"

namespace zkr::testing::slots_of_terms {
namespace {

using namespace std::chrono_literals;

struct grant_slots : with_client {
  [[nodiscard]] held_lock lock(const char* path) const { return mutex(zk, {.path = path}).acquire().value(); }

  grant_slot slot;
};

TEST_F(grant_slots, show_a_grant_without_owning_it) {
  EXPECT_FALSE(slot.get());
  auto first = lock("/lock");
  slot.set(first);
  EXPECT_EQ(slot.get()->fencing_token(), first.fencing_token());
  EXPECT_TRUE(first.held()) << "destroying the result releases nothing";
  const auto kept = slot.get();
  {
    const auto moved = std::move(first);
    EXPECT_TRUE(slot.get());
  }
  EXPECT_FALSE(slot.get() || kept->held());

  const auto second = lock("/lock");  // The kept result does not delay it.
  slot.set(second);
  EXPECT_LT(kept->fencing_token(), slot.get()->fencing_token());
  transaction late;
  late.only_while(*kept).create("/late");
  EXPECT_EQ(code_of(zk.commit(std::move(late))), errc::ownership_lost);
}

TEST_F(grant_slots, are_cleared_by_an_empty_grant_but_not_by_an_ended_one) {
  auto former = lock("/lock");
  ASSERT_TRUE(former.release());
  const auto present = lock("/lock");
  slot.set(present);
  slot.set(former);
  EXPECT_TRUE(slot.get());
  slot.set({});
  EXPECT_FALSE(slot.get());
  EXPECT_TRUE(present.held());
}

TEST_F(grant_slots, are_empty_after_a_loss) {
  const auto held = lock("/lock");
  slot.set(held);
  zk.close();
  ASSERT_TRUE(eventually([&] { return !held.held(); }));
  EXPECT_FALSE(slot.get());
}

TEST_F(grant_slots, do_not_keep_the_client_alive) {
  auto reports = log_observer([](log_level, std::string_view) {});
  const std::weak_ptr<observer> of_client = reports;
  {
    const auto own = connect(std::move(reports));
    const auto lead = claim_election(own, {.path = "/claim"}).campaign().value();
    slot.set(lead);
    EXPECT_TRUE(slot.get());
  }
  EXPECT_FALSE(slot.get());
  EXPECT_TRUE(eventually([&] { return of_client.expired(); }));
}

TEST_F(grant_slots, are_empty_in_a_forked_child) {
  const auto held = lock("/lock");
  slot.set(held);
  const auto kept = slot.get();
  EXPECT_EQ(in_child([&] { return slot.get() || kept->held() ? 1 : 0; }), 0);
  EXPECT_TRUE(slot.get());
}

TEST_F(grant_slots, show_a_term_that_outlasts_a_warning) {
  std::stop_source stop;
  const auto term = [&](leadership& lead) {
    slot.set(lead);
    stop.request_stop();
    EXPECT_FALSE(lead.go_on(std::nullopt));
    EXPECT_TRUE(slot.get());
  };
  leader_election election(zk, {.path = "/election", .stop_grace = 1h});
  EXPECT_EQ(code_of(election.run(term, {.stop = stop.get_token()})), errc::cancelled);
  EXPECT_FALSE(slot.get());
}

TEST_F(grant_slots, serve_8_threads_across_1000_terms) {
  constexpr std::size_t terms = 1000;
  // These are not atomic, so the thread sanitizer checks that set() publishes what the term has prepared.
  std::vector<std::int64_t> prepared(terms);
  std::atomic<std::int64_t> served = 0;
  const auto serve = [&](const std::stop_token& stop) {
    std::size_t term = 0;
    for (std::shared_ptr<const grant> last; !stop.stop_requested(); std::this_thread::sleep_for(100us)) {
      auto now = slot.get();
      if (!now) continue;
      const auto token = now->fencing_token();
      while (term < terms - 1 && prepared[term] != token) ++term;
      EXPECT_EQ(prepared[term], token) << "the term is prepared, and no token goes back";
      EXPECT_FALSE(last && last->fencing_token() != token && last->held()) << "two terms overlap";
      last = std::move(now);
      served = token;
    }
  };
  std::vector<std::jthread> threads(8);
  for (auto& one : threads) one = std::jthread(serve);
  leader_election election(zk, {.path = "/election"});
  for (auto& token : prepared) {
    const auto lead = election.campaign().value();
    token = lead.fencing_token();
    slot.set(lead);
    ASSERT_TRUE(eventually([&] { return served == token; }));
  }
  EXPECT_FALSE(slot.get());
}

/// requests_sim_test.cpp has the limits of the wait.
struct requests_of_runs : grant_slots {
  /// Admits one request, and stops the loop.
  void admit(const grant& held) {
    slot.set(held);
    request = slot.get();
    stop.request_stop();
    has_admitted.set_value();
  }
  template <typename Loop>
  std::future<errc> start(Loop loop) {
    auto end = std::async(std::launch::async, [loop] { return code_of(loop()); });
    has_admitted.get_future().wait();
    return end;
  }
  std::future<errc> start_election() {
    return start([this] { return patient.run([this](leadership& lead) { admit(lead); }, until_stop); });
  }
  template <typename Loop>
  void expect_wait(Loop loop) {
    auto end = start(loop);
    EXPECT_TRUE(eventually([&] { return !slot.get(); }));
    EXPECT_EQ(end.wait_for(50ms), std::future_status::timeout);
    transaction write;
    write.only_while(*request).create("/written");
    EXPECT_TRUE(zk.commit(std::move(write)));
    request.reset();
    EXPECT_EQ(end.wait_for(3s * time_factor()), std::future_status::ready);
  }
  auto work() {
    return [this](grant& held) { return admit(held), work_outcome::done; };
  }
  [[nodiscard]] scheduled_job job() const {
    return {zk, {.path = "/job", .schedule = job_schedule::every(1s).value()}};
  }

  std::stop_source stop;
  const call_options until_stop{.stop = stop.get_token()};
  std::promise<void> has_admitted;
  std::shared_ptr<const grant> request;
  leader_election patient{zk, {.path = "/election", .stop_grace = 1min}};
};

TEST_F(requests_of_runs, finish_in_a_claim_election) {
  expect_wait(
      [&] { return claim_election(zk, {.path = "/c"}).run([&](leadership& lead) { admit(lead); }, until_stop); });
}

TEST_F(requests_of_runs, finish_under_a_mutex) {
  expect_wait([&] { return mutex(zk, {.path = "/m"}).run(work()); });
}

TEST_F(requests_of_runs, finish_in_a_job) {
  expect_wait([&] { return job().run(work(), until_stop); });
}

TEST_F(requests_of_runs, finish_in_a_due_job) {
  expect_wait([&] { return job().run_due(work()); });
}

TEST_F(requests_of_runs, finish_in_a_task) {
  work_queue queue(zk, {.path = "/q"});
  ASSERT_TRUE(queue.put("task"));
  expect_wait([&] { return queue.run(work(), until_stop); });
  EXPECT_EQ(queue.status().value().stored, 0U);
}

TEST_F(requests_of_runs, finish_in_a_partition) {
  partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 1});
  expect_wait([&] { return group.run(work(), until_stop); });
}

TEST_F(requests_of_runs, finish_after_an_exception) {
  expect_wait([&] {
    EXPECT_THROW((void)patient.run([&](leadership& lead) { admit(lead), throw std::range_error("term"); }),
                 std::range_error);
    return result<void>();
  });
}

TEST_F(requests_of_runs, do_not_turn_a_failure_into_a_stop) {
  const auto fails = [&](held_lock& lock) -> work_outcome {
    slot.set(lock);
    request = slot.get();
    EXPECT_TRUE(lock.go_on());
    has_admitted.set_value();
    throw std::range_error("work");
  };
  auto end = start([&] { return mutex(zk, {.path = "/m"}).run(fails); });
  EXPECT_FALSE(request->go_on(std::nullopt));
  request.reset();
  EXPECT_EQ(end.get(), errc::work_failed);
}

TEST_F(requests_of_runs, that_the_function_itself_keeps_cost_the_grace_but_no_checkpoint) {
  const auto serve = [&](partition& owned) {
    EXPECT_TRUE(owned.set_checkpoint("last"));
    admit(owned);
    (void)owned.go_on(std::nullopt);
    return work_outcome::stopped;
  };
  partition_group group(zk, {.path = "/g", .id = "a", .drain_timeout = 200ms, .initial_count = 1});
  EXPECT_EQ(code_of(group.run(serve, until_stop)), errc::cancelled);
  EXPECT_FALSE(request->held());
  EXPECT_EQ(zk.get("/g/checkpoints/0").value().data, "last");
}

TEST_F(requests_of_runs, that_hang_are_told_but_do_not_undo_a_finished_task) {
  work_queue queue(zk, {.path = "/q"});
  ASSERT_TRUE(queue.put("task"));
  EXPECT_EQ(code_of(queue.run(work(), until_stop)), errc::cancelled);
  EXPECT_TRUE(request->lost().stop_requested());
  EXPECT_EQ(queue.status().value().stored, 0U);
}

TEST_F(requests_of_runs, end_at_once_if_the_function_resigns) {
  const auto term = [&](leadership& lead) {
    admit(lead);
    EXPECT_TRUE(lead.resign());
    EXPECT_FALSE(request->held());
  };
  EXPECT_EQ(code_of(patient.run(term, until_stop)), errc::cancelled);
}

TEST_F(requests_of_runs, may_outlive_their_slot_and_a_client_that_is_destroyed_during_the_wait) {
  auto end = start_election();
  ASSERT_TRUE(eventually([&] { return !slot.get(); }));
  std::destroy_at(&slot);
  std::construct_at(&slot);
  zk = connect();
  EXPECT_EQ(end.wait_for(20s * time_factor()), std::future_status::ready);
  EXPECT_FALSE(request->held());
}

TEST_F(requests_of_runs, of_the_parent_go_on_if_a_forked_child_drops_them) {
  auto end = start_election();
  ASSERT_TRUE(eventually([&] { return !slot.get(); }));
  EXPECT_EQ(in_child([&] { return request.reset(), 0; }), 0);
  EXPECT_TRUE(request->held());
  request.reset();
}

TEST_F(requests_of_runs, of_8_busy_threads_never_overlap_with_the_next_holder) {
  // These are not atomic, so the thread sanitizer checks that the end of a run comes after its requests.
  std::array<int, 8> served{};
  std::atomic<bool> has_served = false;
  std::vector<std::jthread> threads;
  threads.reserve(served.size());
  for (auto& count : served) {
    threads.emplace_back([&](const std::stop_token& done) {
      for (; !done.stop_requested(); std::this_thread::yield()) {
        const auto lock = slot.get();
        if (!lock) continue;
        ++count;
        has_served = true;
        std::this_thread::sleep_for(200us);
        EXPECT_TRUE(lock->held());
      }
    });
  }
  const auto serve = [&](held_lock& lock) {
    slot.set(lock);
    EXPECT_TRUE(eventually([&] { return has_served.load(); }));
    return work_outcome::done;
  };
  for (int round = 0; round < 50; ++round) {
    ASSERT_TRUE(mutex(zk, {.path = "/m"}).run(serve));
    EXPECT_NE(std::exchange(served, {}), decltype(served){});
    has_served = false;
  }
}

}  // namespace
}  // namespace zkr::testing::slots_of_terms
