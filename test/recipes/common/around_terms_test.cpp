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
#include "zkrecipes/grant_slot.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/stderr_observer.hpp"
#include "zkrecipes/wakeup.hpp"

// What the threads around a term use: grant_slot, leader_view and wakeup::wait().
namespace zkr::testing::around_terms {
namespace {

using namespace std::chrono_literals;

struct with_client : ::testing::Test {
  [[nodiscard]] client connect(std::shared_ptr<observer> reports = nullptr) const {
    return client::connect({.hosts = host.connect_string(), .observer = std::move(reports)}).value();
  }
  [[nodiscard]] held_lock lock(const char* path) const { return mutex(zk, {.path = path}).acquire().value(); }

  server host = server::start({.tick_time = 2s}).value();
  client zk = connect();
};

struct grant_slots : with_client {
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
}  // namespace zkr::testing::around_terms
