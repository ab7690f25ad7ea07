#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "sim/counted_world.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/shared_value.hpp"

// Many writers of one counter, shared value or configuration: their requests, their throughput and their fairness.
namespace zkr::testing::races_sim_test {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

struct race : counted_world {
  using writer = std::function<void(std::function<void(errc)>)>;

  void add_adder(const counter& of) {
    writers.emplace_back([own = of](const auto& done) mutable {
      own.async_add(1, [done](const result<std::int64_t>& sum) { done(code_of(sum)); });
    });
  }
  void add_adders(int count) {
    for (int i = 0; i < count; ++i) add_adder(counter(connect(), {.path = "/c"}));
  }
  void add_publishers(int count) {
    for (int i = 0; i < count; ++i) {
      const auto store = std::make_shared<config_store>(connect(), config_store_options{.path = "/c"});
      writers.emplace_back([store, i, serial = 0](const auto& done) mutable {
        store->async_publish({{std::to_string(i), std::to_string(++serial)}}, {},
                             [done](const result<config_published>& how) { done(code_of(how)); });
      });
    }
  }

  /// Every writer makes one call after the other, until it has made `most` or `span` has passed. None may fail.
  void run(int most, duration span = 1h) {
    start_counting();
    std::size_t running = writers.size();
    std::size_t failed = 0;
    const std::function<void(writer&, int)> next = [&](writer& one, int left) {
      if (left == 0 || now() - began >= span) return void(--running);
      one([&, own = &one, left, asked = now()](errc code) {
        ++(code == errc::ok ? calls : failed);
        slowest = std::max(slowest, now() - asked);
        next(*own, left - 1);
      });
    };
    for (auto& one : writers) next(one, most);
    ASSERT_TRUE(run_until([&] { return running == 0; }, 10min));
    took = now() - began;
    run_for(100ms);  // for the cleanup
    EXPECT_EQ(failed, 0U);
  }
  void run_steadily() { run(std::numeric_limits<int>::max(), 30s); }

  [[nodiscard]] double requests_per_call() const {
    return static_cast<double>(requests()) / static_cast<double>(calls);
  }
  [[nodiscard]] double calls_per_second() const {
    return static_cast<double>(calls) / std::chrono::duration<double>(took).count();
  }
  [[nodiscard]] std::int64_t sum() {
    return wait_for<std::int64_t>(
               *this, [&](auto done) { counter(clients.front(), {.path = "/c"}).async_get(std::move(done)); })
        .value();
  }

  std::vector<writer> writers;
  std::size_t calls = 0;
  duration slowest{};
  duration took{};
};

// ---- Counters ----

TEST(busy_counter, the_waiting_additions_of_one_object_share_a_write) {
  for (const auto& [callers, each] : {std::pair(40, 5), std::pair(2000, 1), std::pair(20'000, 1)}) {
    race at;
    const counter shared(at.connect(), {.path = "/c"});
    for (int i = 0; i < callers; ++i) at.add_adder(shared);
    at.run(each);
    EXPECT_LE(at.requests_per_call(), 0.2);
    EXPECT_LE(at.took, 25 * at.round_trip);
    EXPECT_EQ(at.sum(), callers * each);
  }
}

TEST(busy_counter, reads_do_not_wait_for_each_other) {
  race at;
  counter shared(at.connect(), {.path = "/c"});
  at.writers.assign(
      40, [&](const auto& done) { shared.async_get([done](const result<std::int64_t>& now) { done(code_of(now)); }); });
  at.run(5);
  EXPECT_LE(at.took, 15 * at.round_trip);
}

TEST(busy_counter, forty_clients_need_few_requests) {
  race at;
  at.add_adders(40);
  at.run(5);
  EXPECT_LE(at.requests_per_call(), 12);
  EXPECT_EQ(at.sum(), 200);
}

TEST(busy_counter, no_call_of_four_hundred_clients_fails) {
  race at;
  at.add_adders(400);
  at.run(2);
  EXPECT_EQ(at.sum(), 800);
}

TEST(busy_counter, one_client_never_pauses) {
  race at;
  at.add_adders(1);
  at.run(200);
  EXPECT_LE(at.took, 403 * at.round_trip);
  EXPECT_LE(at.requests(), 405U);
}

// Without any backoff, four clients reach 61 additions per second.
TEST(busy_counter, steady_clients_keep_their_throughput_and_starve_no_other) {
  for (const auto& [adders, slowest] : {std::pair(4, 3s), std::pair(40, 8s)}) {
    race at;
    at.add_adders(adders);
    at.run_steadily();
    EXPECT_GE(at.calls_per_second(), 49);
    EXPECT_LE(at.slowest, slowest);
  }
}

struct shared_write : ::testing::Test, counted_world {
  shared_write() {
    EXPECT_TRUE(wait_for<void>(*this, [&](auto done) { number.async_set(0, std::move(done)); }));
  }
  template <typename T = std::int64_t>
  handler<T> note() {
    return [this](const result<T>& got) {
      if (!got.has_value()) {
        return said.push_back(std::string(to_string(code_of(got))) +
                              (got.error().outcome() == outcome::unknown ? "?" : ""));
      }
      if constexpr (std::is_same_v<T, id_block>) {
        said.push_back("from " + std::to_string(got->first));
      } else {
        said.push_back(std::to_string(*got));
      }
    };
  }

  client& zk = connect();
  counter number{zk, {.path = "/c", .format = counter_format::int32}};
  std::vector<std::string> said;
};

TEST_F(shared_write, gives_each_call_its_own_result_in_order) {
  start_counting();
  number.async_get(note());
  number.async_add(5, note());
  number.async_add(std::numeric_limits<std::int32_t>::max(), note());
  number.async_allocate(10, note<id_block>());
  number.async_get(note());
  number.async_add(-1, note());
  run_for(1s);
  EXPECT_THAT(said, ElementsAre("0", "5", "invalid_argument", "from 5", "15", "14"));
  EXPECT_EQ(requests(), 2U);
}

TEST_F(shared_write, outlasts_its_first_caller) {
  number.async_add(1, note(), {.timeout = round_trip * 3 / 2});
  number.async_add(10, note());
  run_for(1s);
  EXPECT_THAT(said, ElementsAre("timed_out?", "11"));
}

TEST_F(shared_write, leaves_out_a_call_that_has_ended_before_it) {
  number.async_add(1, note(), {.timeout = round_trip / 2});
  number.async_add(10, note());
  run_for(1s);
  EXPECT_THAT(said, ElementsAre("timed_out", "10"));
}

TEST_F(shared_write, is_not_sent_again_when_all_its_callers_have_left) {
  lose_next_request(*processes.front(), 1);
  number.async_add(1, note(), {.timeout = round_trip * 5 / 4});
  run_for(10s);
  number.async_get(note());
  run_for(1s);
  EXPECT_THAT(said, ElementsAre("timed_out?", "0"));
}

TEST_F(shared_write, with_an_unknown_outcome_is_repeated_only_for_allocations_and_reads) {
  lose_next_reply(*processes.front(), 1);
  const call_options patient{.timeout = 5min};
  number.async_add(1, note(), patient);
  number.async_allocate(10, note<id_block>(), patient);
  number.async_get(note(), patient);
  ASSERT_TRUE(run_until([&] { return zk.session().state == session_state::suspended; }));
  processes.front()->cut();
  ASSERT_TRUE(run_until([&] { return !said.empty(); }, 2min));
  processes.front()->heal();
  run_for(1min);
  EXPECT_THAT(said, ElementsAre("session_lost?", "from 11", "21"));
}

TEST_F(shared_write, a_call_learns_nothing_from_a_read_that_is_older) {
  auto& other = connect();
  number.async_get(note());
  run_for(1ms);
  other.async_set("/c", std::string("\0\0\0\7", 4), any_version, {});
  ASSERT_TRUE(run_until([&] { return find("/c")->data.back() == 7; }));
  number.async_get(note());
  run_for(1s);
  EXPECT_THAT(said, ElementsAre("0", "7"));
}

// ---- Shared values ----

TEST(busy_value, each_update_returns_what_the_znode_held_at_its_version) {
  counted_world at;
  shared_value value(at.connect(), {.path = "/v"});
  std::vector<std::string> said;
  for (const char letter : {'a', 'b', 'c'}) {
    value.async_update(
        [letter](const std::string& now) { return now + letter; },
        [&](const result<node>& got) { said.push_back(got.value().data + std::to_string(got->stat.version)); });
  }
  at.run_for(1s);
  EXPECT_THAT(said, ElementsAre("a1", "ab2", "abc3"));
}

TEST(busy_value, forty_clients_need_few_requests) {
  race at;
  for (int i = 0; i < 40; ++i) {
    at.writers.emplace_back([own = shared_value(at.connect(), {.path = "/v"})](const auto& done) mutable {
      own.async_update([](const std::string& now) { return now + "x"; },
                       [done](const result<node>& got) { done(code_of(got)); });
    });
  }
  at.run(5);
  EXPECT_LE(at.requests_per_call(), 12);
  EXPECT_EQ(at.find("/v")->data.size(), 200U);
}

// ---- Publishers ----

TEST(busy_store, forty_publishers_need_few_requests_and_leave_only_the_history) {
  race at;
  at.add_publishers(40);
  at.run(1);
  EXPECT_LE(at.requests_per_call(), 60);
  EXPECT_EQ(at.nodes("/c/").size(), 10U);
  config_store reader(at.connect(), {.path = "/c"});
  EXPECT_EQ(wait_for<config_content>(at, [&](auto done) { reader.async_content(40, std::move(done)); }).value().size(),
            40U);
}

TEST(busy_store, no_call_of_a_hundred_publishers_fails) {
  race at;
  at.add_publishers(100);
  at.run(1);
  EXPECT_LE(at.requests_per_call(), 100);
}

TEST(busy_store, one_publisher_never_pauses) {
  race at;
  at.add_publishers(1);
  at.run(100);
  EXPECT_LE(at.took, 303 * at.round_trip);
}

// Without any backoff, they publish 34 times per second, and all but one starve.
TEST(busy_store, steady_publishers_keep_their_throughput_and_starve_no_other) {
  for (const int publishers : {2, 3, 4}) {
    race at;
    at.add_publishers(publishers);
    at.run_steadily();
    EXPECT_GE(at.calls_per_second(), 27);
    EXPECT_LE(at.slowest, 10s);
  }
}

}  // namespace
}  // namespace zkr::testing::races_sim_test
