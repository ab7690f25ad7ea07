#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>

#include "recipes/work_queue/inspection.hpp"
#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "testing/exploration/quota_keeper.hpp"

// Retrying and discarding several dead letters in one transaction, on virtual time.
namespace zkr::testing::of_many_dead_letters {
namespace {

using namespace std::chrono_literals;
using recipes::tasks::dead_letter_fate;
using recipes::tasks::queue_setup;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using id_list = std::vector<std::int64_t>;

/// A queue with nothing but dead letters, and an operator with a process of its own.
struct site {
  explicit site(std::size_t letters) : ids(letters) {
    std::iota(ids.begin(), ids.end(), 1);
    EXPECT_TRUE(wait_for<std::int64_t>(world, [&](auto done) {
      queue.async_put_many({letters, "x"}, std::move(done));
    }));
    transaction writes;
    writes.set("/q/taken", "next=" + std::to_string(letters + 1));
    for (const auto id : ids) writes.create(letter(id), "1 failed");
    commit(writes);
    EXPECT_TRUE(wait_for<stat_t>(world, [&](auto done) { admin.async_exists("/q", std::move(done)); }));
  }
  ~site() {
    zk.close();
    admin.close();
    world.run_for(1s);
  }
  site(const site&) = delete;
  site& operator=(const site&) = delete;

  static std::string letter(std::int64_t id) { return "/q/dead/" + std::to_string(id); }
  void commit(const transaction& writes) {
    ASSERT_TRUE(
        wait_for<std::vector<transaction_result>>(world, [&](auto done) { zk.async_commit(writes, std::move(done)); }));
  }
  /// Calls `meanwhile` once the removal has started.
  result<std::size_t> remove(
      dead_letter_fate fate, std::size_t skipped = 0, const std::function<void()>& meanwhile = [] {}) {
    return wait_for<std::size_t>(world, [&](auto done) {
      start_removals(setup, std::span(ids).subspan(skipped), fate, std::move(done), {});
      meanwhile();
    });
  }
  [[nodiscard]] id_list dead() const {
    auto left = ids;
    std::erase_if(left, [this](std::int64_t id) { return !world.find(letter(id)); });
    return left;
  }
  /// Takes and finishes as many tasks as the queue had dead letters.
  id_list drain() {
    id_list taken;
    while (taken.size() < ids.size()) {
      auto task = wait_for<claimed_task>(world, [&](auto done) { queue.async_take(std::move(done), {.timeout = 5s}); });
      if (!task) break;
      taken.push_back(task->id());
      EXPECT_TRUE(wait_for<void>(world, [&](auto done) { task->async_finish({}, std::move(done)); }));
    }
    return taken;
  }

  id_list ids;
  simulation world;
  client zk = world.add_process().connect({}).value();
  simulation::process& process = world.add_process();
  client admin = process.connect({}).value();
  work_queue queue{zk, {.path = "/q"}};
  std::shared_ptr<const queue_setup> setup = std::make_shared<const queue_setup>(queue_setup{admin, {.path = "/q"}});
};

/// The operator's write is its fourth request. It follows a write barrier and two reads.
constexpr std::size_t before_the_write = 3;

TEST(many_dead_letters, are_retried_in_their_order_even_at_a_full_quota) {
  for (const bool is_full : {false, true}) {
    site at(300);
    if (is_full) at.commit(quota_creation("/q", 5));
    EXPECT_EQ(at.remove(dead_letter_fate::retry).value(), 256U);
    EXPECT_EQ(at.remove(dead_letter_fate::retry, 256).value(), 44U);
    EXPECT_EQ(at.world.find("/q/later")->stat.num_children, is_full ? 0 : 300);
    if (is_full) at.commit(quota_removal("/q"));
    EXPECT_EQ(at.drain(), at.ids);
  }
}

TEST(many_dead_letters, are_removed_up_to_the_first_that_is_rejected) {
  site at(9);
  at.commit(transaction().remove("/q/dead/4").remove("/q/tasks/4").remove("/q/tasks/7"));
  EXPECT_EQ(at.remove(dead_letter_fate::discard).value(), 3U);
  EXPECT_EQ(code_of(at.remove(dead_letter_fate::discard, 3)), errc::no_node);
  EXPECT_THAT(at.dead(), ElementsAre(5, 6, 7, 8, 9));
  EXPECT_EQ(at.remove(dead_letter_fate::discard, 4).value(), 2U);
  EXPECT_EQ(at.remove(dead_letter_fate::discard, 6).value(), 1U);
  EXPECT_EQ(at.remove(dead_letter_fate::discard, 7).value(), 2U);
  EXPECT_THAT(at.dead(), IsEmpty());
  EXPECT_EQ(at.world.find("/q/tasks")->stat.num_children, 0);
}

TEST(many_dead_letters, do_not_count_as_retried_with_a_delayed_task) {
  site at(3);
  at.commit(transaction().remove("/q/dead/1").create("/q/later/1-1-99"));
  EXPECT_EQ(at.remove(dead_letter_fate::retry).value(), 1U);
  EXPECT_THAT(at.dead(), ElementsAre(2, 3));
}

TEST(many_dead_letters, are_counted_exactly_whatever_is_lost) {
  for (const auto fate : {dead_letter_fate::retry, dead_letter_fate::discard}) {
    for (std::size_t skip = 0; skip <= before_the_write; ++skip) {
      for (const bool is_applied : {false, true}) {
        site at(5);
        is_applied ? at.world.lose_next_reply(at.process, skip) : at.world.lose_next_request(at.process, skip);
        EXPECT_EQ(at.remove(fate).value(), 5U);
        EXPECT_THAT(at.dead(), IsEmpty());
      }
    }
  }
}

TEST(many_dead_letters, that_fail_again_after_a_lost_reply_count_and_stay) {
  site at(3);
  at.world.lose_next_reply(at.process, before_the_write);
  const auto removed = at.remove(dead_letter_fate::retry, 0, [&] {
    ASSERT_TRUE(at.world.run_until([&] { return at.dead().empty(); }));
    at.process.pause();
    at.commit(transaction().remove("/q/later/2-0-0").create("/q/dead/2"));
    at.process.resume();
  });
  EXPECT_EQ(removed.value(), 3U);
  EXPECT_THAT(at.dead(), ElementsAre(2));
}

TEST(many_dead_letters, do_not_count_if_the_write_is_lost_and_another_operator_removes_the_first) {
  site at(3);
  at.world.lose_next_request(at.process, before_the_write);
  const auto removed = at.remove(dead_letter_fate::discard, 0, [&] {
    ASSERT_TRUE(at.world.run_until([&] { return at.admin.session().state != session_state::connected; }));
    at.process.pause();
    at.commit(transaction().remove("/q/dead/1").remove("/q/tasks/1"));
    at.process.resume();
  });
  EXPECT_EQ(code_of(removed), errc::no_node);
  EXPECT_THAT(at.dead(), ElementsAre(2, 3));
}

}  // namespace
}  // namespace zkr::testing::of_many_dead_letters
