#include <gmock/gmock.h>

#include "recipes/support/reporting_world.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// Contenders of another kind on the same path, and semaphores with different numbers of permits.
namespace zkr::testing::other_contenders_sim_test {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct other_contenders : reporting_world {
  other_contenders() { create("/l"); }

  std::string put(const std::string& name) { return create("/l/" + name, create_mode::ephemeral_sequential); }
  result<leadership> campaign(std::optional<std::int32_t> priority = std::nullopt) {
    leader_election election(one, {.path = "/l", .priority = priority});
    return wait_for<leadership>(world, [&](auto done) { election.async_campaign(std::move(done), briefly()); });
  }
  result<held_lock> read() {
    shared_mutex lock(one, {.path = "/l"});
    return wait_for<held_lock>(world, [&](auto done) { lock.async_acquire_shared(std::move(done), briefly()); });
  }
  result<permit> take(std::int32_t permits) {
    return acquire<permit>(semaphore(one, {.path = "/l", .permits = permits}));
  }
};

TEST_F(other_contenders, of_every_known_kind_block_every_lock_and_election) {
  for (const char* name : {"3fa__lock__", "3fa__rlock__", "_c_3fa-lock-", "lock-", "_c_3fa-latch-", "_c_3fa-__WRIT__",
                           "_c_3fa-__READ__", "_c_3fa-lock-as-block-"}) {
    SCOPED_TRACE(name);
    const auto theirs = put(name);
    EXPECT_EQ(code_of(acquire(mutex(one, {.path = "/l"}))), errc::timed_out);
    EXPECT_EQ(code_of(acquire(shared_mutex(one, {.path = "/l"}))), errc::timed_out);
    EXPECT_EQ(code_of(campaign()), errc::timed_out);
    EXPECT_EQ(code_of(campaign(1)), errc::timed_out);
    const bool reads = theirs.find("__rlock__") != std::string::npos || theirs.find("__READ__") != std::string::npos;
    EXPECT_EQ(code_of(read()), reads ? errc::ok : errc::timed_out);
    remove(theirs);
  }
}

TEST_F(other_contenders, are_reported_once_unless_their_pattern_is_given) {
  for (int i = 0; i < 3; ++i) {
    const auto theirs = put("3fa__lock__");
    EXPECT_EQ(code_of(acquire(mutex(two, {.path = "/l", .own_lock_pattern = "__lock__"}))), errc::timed_out);
    EXPECT_EQ(code_of(acquire(mutex(one, {.path = "/l"}))), errc::timed_out);
    remove(theirs);
  }
  ASSERT_THAT(reports->all, SizeIs(1));
  EXPECT_THAT(reports->all.front().message(), HasSubstr("3fa__lock__0000000000"));
}

TEST_F(other_contenders, take_turns_with_candidates_and_end_no_campaign) {
  auto first = campaign().value();
  held_lock lock;
  leadership second;
  mutex(two, {.path = "/l", .id = "locker"}).async_acquire([&](auto got) { lock = std::move(got).value(); });
  world.run_for(1s);
  leader_election election(one, {.path = "/l"});
  election.async_campaign([&](auto got) { second = std::move(got).value(); });
  std::string observed;
  const auto watching =
      election.observe([&](const leader_change& now) { observed = now.leader ? now.leader->id : ""; });
  world.run_for(1s);
  EXPECT_TRUE(first.held() && !lock.held() && !second.held());
  first = {};
  world.run_for(1s);
  EXPECT_TRUE(lock.held() && !second.held());
  EXPECT_EQ(observed, "locker") << "the first candidate does not lead";
  EXPECT_EQ(wait_for<participant>(world, [&](auto done) { election.async_leader(std::move(done)); }).value().id,
            "locker");
  lock = {};
  EXPECT_TRUE(world.run_until([&] { return second.held(); }));
}

TEST_F(other_contenders, are_matched_by_whole_words) {
  for (const char* name : {"release-", "lease-"}) put(name);
  const auto unlatch = put("unlatch-");
  EXPECT_EQ(code_of(acquire(mutex(one, {.path = "/l"}))), errc::ok);
  remove(unlatch);  // A recipe's own pattern matches the end of any name.
  put("block-");
  EXPECT_EQ(code_of(campaign()), errc::ok);
}

TEST_F(other_contenders, are_not_suspected_in_children_without_a_sequence_number) {
  for (const char* name : {"users", "lock-7", "1700000000", "order-1234567890"}) create(std::string("/l/") + name);
  EXPECT_EQ(code_of(acquire(mutex(one, {.path = "/l"}))), errc::ok);
  EXPECT_EQ(code_of(campaign()), errc::ok);
  EXPECT_THAT(reports->all, IsEmpty());
}

TEST_F(other_contenders, of_an_unknown_kind_are_reported_once_for_each_kind) {
  for (const char* name : {"item-", "item-", "LOCKNODE"}) put(name);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(code_of(acquire(mutex(one, {.path = "/l"}))), errc::ok);
  EXPECT_THAT(reports->all, SizeIs(2));
}

TEST_F(other_contenders, of_a_semaphore_make_every_lock_and_election_fail_until_they_are_gone) {
  auto first = take(1).value();
  const auto refused = acquire(mutex(two, {.path = "/l"}));
  ASSERT_EQ(code_of(refused), errc::invalid_state);
  EXPECT_THAT(refused.error().message(), HasSubstr("it belongs to a semaphore"));
  EXPECT_EQ(code_of(read()), errc::invalid_state);
  EXPECT_EQ(code_of(campaign()), errc::invalid_state);
  EXPECT_EQ(code_of(campaign(1)), errc::invalid_state);
  world.run_for(1s);
  EXPECT_TRUE(first.held());
  first = {};
  create("/l/leases/_c_copied-lease-", create_mode::persistent_sequential);
  EXPECT_EQ(code_of(acquire(mutex(one, {.path = "/l"}))), errc::ok);
}

TEST_F(other_contenders, of_every_known_kind_make_a_semaphore_fail_only_if_they_are_live) {
  for (const char* name :
       {"3fa__lock__", "3fa__rlock__", "_c_3fa-lock-", "_c_3fa-latch-", "_c_3fa-__WRIT__", "_c_3fa-__READ__"}) {
    SCOPED_TRACE(name);
    const auto theirs = put(name);
    EXPECT_EQ(code_of(take(2)), errc::invalid_state);
    remove(theirs);
    create(std::string("/l/") + name, create_mode::persistent_sequential);
    put("block-");
    EXPECT_EQ(code_of(take(2)), errc::ok);
  }
  world.run_for(1s);
  EXPECT_THAT(world.nodes("/l/leases/"), IsEmpty());
}

TEST_F(other_contenders, keep_their_place_when_a_semaphore_fails_beside_them) {
  auto first = acquire(mutex(two, {.path = "/l", .own_lock_pattern = "turn-"})).value();
  held_lock next;
  mutex(two, {.path = "/l", .own_lock_pattern = "turn-"}).async_acquire([&](auto got) {
    next = std::move(got).value();
  });
  world.run_for(1s);
  EXPECT_EQ(code_of(take(1)), errc::invalid_state);
  first = {};
  EXPECT_TRUE(world.run_until([&] { return next.held(); }));
}

TEST_F(other_contenders, never_hold_together_with_a_semaphore_that_starts_at_about_the_same_time) {
  for (int lead = -20; lead <= 20; ++lead) {
    const auto path = "/race" + std::to_string(lead);
    std::optional<result<held_lock>> lock;
    std::optional<result<permit>> taken;
    const auto start = [&](bool is_lock) {
      if (is_lock) return mutex(one, {.path = path}).async_acquire([&](auto got) { lock = std::move(got); });
      semaphore(two, {.path = path}).async_acquire([&](auto got) { taken = std::move(got); });
    };
    start(lead < 0);
    world.run_for(std::abs(lead) * 250us);
    start(lead >= 0);
    ASSERT_TRUE(world.run_until([&] { return lock.has_value() && taken.has_value(); }));
    EXPECT_FALSE(lock->has_value() && taken->has_value()) << lead;
  }
}

TEST_F(other_contenders, of_a_semaphore_impose_the_lowest_number_of_permits) {
  auto low = take(2).value();
  const auto high = take(4).value();
  EXPECT_EQ(code_of(take(4)), errc::timed_out);
  ASSERT_THAT(reports->all, SizeIs(1));
  EXPECT_THAT(reports->all.front().message(), HasSubstr("this process uses 4, but another one uses 2"));

  permit next;
  semaphore pool(one, {.path = "/l", .permits = 4});
  pool.async_acquire([&](auto got) { next = std::move(got).value(); });
  world.run_for(1s);
  const auto all =
      wait_for<std::vector<lock_contender>>(world, [&](auto done) { pool.async_contenders(std::move(done)); }).value();
  ASSERT_THAT(all, SizeIs(3));
  EXPECT_TRUE(all[0].holds && all[1].holds && !all[2].holds);
  low = {};
  EXPECT_TRUE(world.run_until([&] { return next.held(); }));
  EXPECT_EQ(code_of(take(2)), errc::timed_out) << "its own number is the lowest";
  EXPECT_EQ(code_of(take(3)), errc::ok);
}

}  // namespace zkr::testing::other_contenders_sim_test
