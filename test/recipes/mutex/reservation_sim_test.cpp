#include <gmock/gmock.h>

#include <algorithm>
#include <list>

#include "sim/late_write.hpp"
#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

namespace zkr::testing::reservation_sim_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr duration never = duration::max();

struct recorder final : observer {
  std::vector<error> reports;
  std::vector<std::string> requests;
  void on_background_error(const error& problem) override { reports.push_back(problem); }
  void on_machine_step(const recipes::machine_step& step) override {
    if (!step.answered.empty()) requests.emplace_back(step.answered);
  }
};

/// A process with a client, which uses the lock /l.
struct user {
  explicit user(simulation& in, mutex_options options = {.path = "/l"}) : world(in), lock(zk, std::move(options)) {}

  result<std::int64_t> reserve(const std::string& id, duration limit, call_options wait = {.timeout = 50s}) {
    return wait_for<std::int64_t>(world, [&](auto done) { lock.async_reserve(id, limit, std::move(done), wait); });
  }
  result<held_lock> step(const std::string& id, call_options wait = {.timeout = 50s}) {
    return wait_for<held_lock>(world, [&](auto done) { lock.async_acquire_reserved(id, std::move(done), wait); });
  }
  result<void> release(const std::string& id, call_options wait = {.timeout = 50s}) {
    return wait_for<void>(world, [&](auto done) { lock.async_release_reserved(id, std::move(done), wait); });
  }
  bool finds_it_free() {
    auto got = wait_for<maybe<held_lock>>(world, [&](auto done) { lock.async_try_acquire(std::move(done)); });
    const bool is_free = got.value().has_value();
    got = maybe<held_lock>();
    world.run_for(50ms);
    return is_free;
  }
  /// Joins the queue. `held` gets the lock.
  void queue_up() {
    lock.async_acquire([this](result<held_lock> got) { held = std::move(got).value_or(held_lock()); });
    world.run_for(50ms);
  }
  /// The same for a reservation, whose result goes to `reserved`.
  void start_reserving(const std::string& id, duration limit, call_options wait = {}) {
    lock.async_reserve(
        id, limit, [this](result<std::int64_t> got) { reserved = std::move(got); }, std::move(wait));
    world.run_for(50ms);
  }
  /// Returns the time until `held` has the lock.
  duration wait_until_held() {
    const auto began = world.now();
    EXPECT_TRUE(world.run_until([this] { return held.held(); }, 5min));
    return world.now() - began;
  }

  simulation& world;
  simulation::process& process = world.add_process();
  std::shared_ptr<recorder> seen = std::make_shared<recorder>();
  std::optional<result<std::int64_t>> reserved;
  client zk = process.connect({.session_timeout = 4s, .observer = seen, .default_acl = open_acl()}).value();
  mutex lock;
  held_lock held;
};

struct reservation : ::testing::Test {
  explicit reservation(simulation_options options = {}) : world(std::move(options)) {}
  [[nodiscard]] std::vector<std::string> znodes() const { return world.nodes("/l/"); }

  simulation world;
  user owner{world};
  user other{world};
};

TEST_F(reservation, outlasts_its_process_and_gives_all_steps_its_token) {
  const auto token = owner.reserve("run", never).value();
  other.queue_up();
  owner.process.crash();
  world.run_for(10min);
  user later(world);
  for (int i = 0; i < 2; ++i) {
    const auto step = later.step("run").value();
    EXPECT_EQ(step.fencing_token(), token);
    EXPECT_TRUE(step.held() && !other.held.held());
  }
  EXPECT_EQ(later.reserve("run", 1s).value(), token);
  world.run_for(1min);
  EXPECT_FALSE(other.held.held()) << "the first limit stays";
  later.release("run").value();
  EXPECT_LT(other.wait_until_held(), 100ms);
  EXPECT_GT(other.held.fencing_token(), token);
}

TEST_F(reservation, numbers_its_steps_in_the_order_of_their_grants) {
  owner.queue_up();
  EXPECT_EQ(owner.held.step(), 0);
  owner.held = {};
  EXPECT_EQ(owner.held.step(), 0);
  (void)user(world, {.path = "/l", .own_lock_pattern = "__lock__"}).reserve("run", never).value();
  const auto killed = owner.step("run").value();
  owner.process.crash();
  const auto retry = user(world, {.path = "/l", .own_lock_pattern = "__lock__"}).step("run").value().step();
  EXPECT_EQ(killed.step(), 1);
  EXPECT_GT(retry, killed.step());
  EXPECT_GT(other.step("run").value().step(), retry);
}

TEST_F(reservation, is_not_repeated_with_a_longer_limit) {
  const auto token = owner.reserve("run", 9500ms).value();
  for (const duration limit : {duration(11s), never}) {
    const auto refused = other.reserve("run", limit);
    ASSERT_EQ(code_of(refused), errc::invalid_state);
    EXPECT_THAT(refused.error().detail(), HasSubstr("10s"));
  }
  for (const duration limit : {9500ms, 10000ms, 1000ms}) EXPECT_EQ(other.reserve("run", limit).value(), token);
  world.run_for(50ms);
  EXPECT_THAT(znodes(), SizeIs(1));
}

TEST_F(reservation, is_not_reported_as_absent_while_its_call_waits) {
  other.queue_up();
  user orphan(world);
  orphan.start_reserving("run", never);
  user later(world);
  later.start_reserving("later", never);
  user plain(world, {.path = "/l", .id = "plain"});
  plain.queue_up();
  const auto refused = owner.release("run");
  ASSERT_EQ(code_of(refused), errc::invalid_state);
  EXPECT_THAT(refused.error().detail(), HasSubstr("\"run\" is still waiting"));
  EXPECT_EQ(code_of(owner.release("plain")), errc::ownership_lost);
  other.held = {};
  world.run_for(1s);
  EXPECT_EQ(code_of(owner.release("run")), errc::ok);
}

TEST_F(reservation, is_needed_for_a_step_and_for_a_release) {
  EXPECT_EQ(code_of(owner.step("run")), errc::ownership_lost);
  EXPECT_THAT(world.nodes("/l"), IsEmpty());
  (void)owner.reserve("run", never).value();
  EXPECT_EQ(code_of(other.step("another")), errc::ownership_lost);
  EXPECT_EQ(code_of(other.release("another")), errc::ownership_lost);
  const auto tried = wait_for<maybe<std::int64_t>>(
      world, [&](auto done) { other.lock.async_try_reserve("another", never, std::move(done)); });
  EXPECT_FALSE(tried.value().has_value());
  owner.release("run").value();
  EXPECT_EQ(code_of(owner.release("run")), errc::ownership_lost);
  EXPECT_THAT(znodes(), IsEmpty());
}

TEST_F(reservation, needs_an_id_and_a_positive_limit) {
  EXPECT_EQ(code_of(owner.reserve("", never)), errc::invalid_argument);
  EXPECT_EQ(code_of(owner.reserve("run", 0s)), errc::invalid_argument);
  EXPECT_EQ(code_of(owner.step("")), errc::invalid_argument);
  EXPECT_EQ(code_of(owner.release("")), errc::invalid_argument);
}

TEST_F(reservation, has_the_documented_name) {
  const auto token = user(world, {.path = "/l", .own_lock_pattern = "__lock__"}).reserve("abc", 1500ms).value();
  ASSERT_THAT(znodes(), SizeIs(1));
  EXPECT_THAT(znodes().front(),
              ::testing::EndsWith("-for-a9993e364706816a-" + std::to_string(token) + "-2-lock-as-__lock__0000000000"));
  EXPECT_EQ(code_of(owner.step("abc")), errc::ok);
}

TEST_F(reservation, is_not_passed_by_the_waiters_of_a_short_or_a_long_queue) {
  for (const int waiters : {1, 40}) {
    std::list<user> ahead;
    std::list<user> behind;
    for (int i = 0; i < waiters; ++i) ahead.emplace_back(world).queue_up();
    owner.start_reserving("run", never);
    for (int i = 0; i < waiters; ++i) behind.emplace_back(world).queue_up();
    for (auto& one : ahead) {
      one.wait_until_held();
      one.held = {};
    }
    world.run_for(10s);
    ASSERT_TRUE(owner.reserved && owner.reserved->has_value());
    EXPECT_TRUE(std::ranges::none_of(behind, [](const user& one) { return one.held.held(); }));
    owner.release("run").value();
    for (auto& one : behind) {
      one.wait_until_held();
      EXPECT_GT(one.held.fencing_token(), **owner.reserved);
      one.held = {};
    }
  }
}

TEST_F(reservation, is_listed_with_its_token_and_without_pads) {
  const auto token = owner.reserve("run", never).value();
  other.start_reserving("next", never);
  const auto all = wait_for<std::vector<lock_contender>>(world, [&](auto done) {
                     owner.lock.async_contenders(std::move(done));
                   }).value();
  ASSERT_THAT(all, SizeIs(2));
  EXPECT_TRUE(all[0].id == "run" && all[0].holds && all[0].fencing_token == token && all[1].id == "next");
  EXPECT_EQ(
      code_of(wait_for<void>(world, [&](auto done) { owner.lock.async_request_revocation(all[0], std::move(done)); })),
      errc::invalid_argument);
}

TEST_F(reservation, is_found_by_a_retry_that_waits_far_behind_it) {
  other.queue_up();
  owner.start_reserving("run", never);
  std::list<user> between;
  for (int i = 0; i < 3; ++i) between.emplace_back(world).queue_up();
  user retry(world);
  retry.start_reserving("run", never);
  other.held = {};
  world.run_for(6s);
  ASSERT_TRUE(owner.reserved && retry.reserved);
  EXPECT_EQ(retry.reserved->value(), owner.reserved->value());
  EXPECT_THAT(znodes(), SizeIs(4));
}

TEST_F(reservation, lists_again_only_if_an_earlier_call_with_its_id_has_gone) {
  const auto listings_in_ten_seconds = [this](const user& one) {
    one.seen->requests.clear();
    world.run_for(10s);
    return std::ranges::count(one.seen->requests, "list");
  };
  other.queue_up();
  std::stop_source stop_other_id;
  std::stop_source stop_same_id;
  user stranger(world);
  stranger.start_reserving("other", never, {.stop = stop_other_id.get_token()});
  owner.start_reserving("run", never, {.stop = stop_same_id.get_token()});
  user crowd(world);
  while (znodes().size() < 12) crowd.queue_up();
  user retry(world);
  retry.start_reserving("run", never);
  EXPECT_EQ(listings_in_ten_seconds(retry), 0);
  stop_other_id.request_stop();
  EXPECT_EQ(listings_in_ten_seconds(retry), 0);
  stop_same_id.request_stop();
  EXPECT_THAT(listings_in_ten_seconds(retry), ::testing::AnyOf(1, 2));  // Its two pads go one after the other.
  EXPECT_EQ(listings_in_ten_seconds(retry), 0);
}

TEST_F(reservation, of_a_call_whose_uuid_shows_no_key_is_found_by_a_retry) {
  const std::string stem = "/l/_c_01234567-89ab-4def-8123-0123456789ab-";
  const auto commit = [this](const transaction& writes) {
    return wait_for<std::vector<transaction_result>>(
        world, [&](auto done) { owner.zk.async_commit(writes, std::move(done)); });
  };
  transaction join;
  join.create("/l");
  for (const auto* const label : {"lock-", "pad1-lock-", "pad2-lock-"})
    join.create(stem + label, "abc", {.mode = create_mode::ephemeral_sequential});
  ASSERT_TRUE(commit(join));
  transaction conversion;
  conversion.create(stem + "for-a9993e364706816a-7-never-lock-0000000000", "abc");
  for (const auto& path : znodes()) conversion.remove(path);
  for (int i = 0; i < 4; ++i) other.queue_up();
  user retry(world);
  retry.start_reserving("abc", never);
  ASSERT_TRUE(commit(conversion));
  ASSERT_TRUE(world.run_until([&] { return retry.reserved.has_value(); }, 1s));
  EXPECT_EQ(retry.reserved->value(), 7);
}

TEST_F(reservation, leaves_nothing_if_its_wait_ends) {
  other.queue_up();
  const auto ended = owner.reserve("run", never, {.timeout = 1s});
  EXPECT_TRUE(code_of(ended) == errc::timed_out && ended.error().outcome() == outcome::not_applied);
  world.run_for(50ms);
  EXPECT_THAT(znodes(), SizeIs(1));
  owner.start_reserving("run", never);
  owner.process.crash();
  world.run_for(5s);
  EXPECT_THAT(znodes(), SizeIs(1));
}

TEST_F(reservation, stays_under_a_step_whatever_the_clock_and_other_callers_do) {
  (void)owner.reserve("run", 1s).value();
  auto step = owner.step("run").value();
  other.queue_up();
  world.step_server_clock(0, 24h);
  user third(world);
  EXPECT_FALSE(third.finds_it_free());
  EXPECT_EQ(code_of(third.step("run", {.timeout = 10s})), errc::timed_out);
  const auto released = third.release("run", {.timeout = 10s});
  EXPECT_TRUE(code_of(released) == errc::timed_out && released.error().outcome() == outcome::not_applied);
  EXPECT_TRUE(step.held() && !other.held.held());
  third.lock.async_release_reserved("run", {});
  world.run_for(1s);
  step = {};
  EXPECT_LT(other.wait_until_held(), 100ms);
}

// ---- the idle limit -------------------------------------------------------------------------------------------------

TEST_F(reservation, expires_one_limit_after_its_last_step) {
  (void)owner.reserve("run", 100s).value();
  other.queue_up();
  world.run_for(95s);
  (void)owner.step("run").value();
  const auto waited = other.wait_until_held();
  EXPECT_TRUE(waited >= 100s && waited < 111s);
  EXPECT_EQ(code_of(owner.step("run")), errc::ownership_lost);
  ASSERT_THAT(other.seen->reports, SizeIs(1));
  EXPECT_THAT(other.seen->reports.front().detail(), HasSubstr("ended the reservation of \"run\""));
}

TEST_F(reservation, counts_the_idle_time_before_a_waiter_has_joined) {
  (void)owner.reserve("run", 100s).value();
  world.run_for(70s);
  shared_mutex(other.zk, {.path = "/l"}).async_acquire_shared([&](auto got) { other.held = std::move(got).value(); });
  const auto waited = other.wait_until_held();
  EXPECT_TRUE(waited > 29s && waited < 31s);
}

struct reservation_on_profile : reservation, ::testing::WithParamInterface<server_compatibility> {
  reservation_on_profile() : reservation({.compatibility = GetParam()}) {}
};
INSTANTIATE_TEST_SUITE_P(all, reservation_on_profile, ::testing::ValuesIn(server_compatibilities));

TEST_P(reservation_on_profile, is_expired_by_one_try_lock_and_works_until_then) {
  (void)owner.reserve("run", 100s).value();
  world.run_for(1000s);
  EXPECT_EQ(code_of(owner.step("run")), errc::ok);
  world.run_for(99s);
  EXPECT_FALSE(other.finds_it_free());
  world.run_for(1s);
  EXPECT_TRUE(other.finds_it_free());
}

TEST_P(reservation_on_profile, keeps_a_waiter_out_after_a_killed_step_that_has_seen_a_repeated_reserve) {
  (void)owner.reserve("run", 100s).value();
  const auto step = owner.step("run").value();
  other.queue_up();
  (void)user(world).reserve("run", 100s).value();
  world.run_for(205s);
  owner.process.crash();
  ASSERT_TRUE(world.run_until([&] { return znodes().size() == 2; }));
  const auto waited = other.wait_until_held();
  EXPECT_TRUE(waited >= 100s && waited < 121s);
}

TEST_P(reservation_on_profile, gets_its_whole_limit_after_a_killed_step) {
  (void)owner.reserve("run", 100s).value();
  const auto step = owner.step("run").value();
  world.run_for(200s);
  owner.process.crash();
  world.run_for(5s);
  EXPECT_FALSE(other.finds_it_free());
  world.run_for(99s);
  EXPECT_FALSE(other.finds_it_free());
  world.run_for(1s);
  EXPECT_TRUE(other.finds_it_free());
}

TEST_F(reservation, does_not_expire_early_if_the_clock_steps_under_a_waiter) {
  for (const duration by : {-1h, 1h}) {
    (void)owner.reserve("run", 100s).value();
    other.queue_up();
    world.step_server_clock(0, by);
    (void)owner.step("run").value();
    const auto waited = other.wait_until_held();
    EXPECT_TRUE(waited >= 100s && waited < 111s);
    other.held = {};
  }
}

TEST_F(reservation, is_expired_by_try_locks_after_the_clock_has_gone_back) {
  (void)owner.reserve("run", 100s).value();
  world.step_server_clock(0, -24h);
  EXPECT_FALSE(other.finds_it_free());
  world.run_for(100s);
  EXPECT_TRUE(other.finds_it_free());
}

TEST_F(reservation, expires_under_a_waiter_that_has_followed_an_earlier_one) {
  (void)owner.reserve("run", 10s).value();
  user next(world);
  next.start_reserving("next", 10s);
  other.queue_up();
  const auto waited = other.wait_until_held();
  EXPECT_TRUE(waited > 19s && waited < 22s);
  EXPECT_TRUE(next.reserved && next.reserved->has_value());
}

TEST_F(reservation, costs_a_lock_without_one_no_request) {
  owner.queue_up();
  owner.held = {};
  world.run_for(1s);
  owner.seen->requests.clear();
  owner.queue_up();
  other.queue_up();
  world.run_for(10min);
  user third(world);
  EXPECT_FALSE(third.finds_it_free());
  owner.held = {};
  other.wait_until_held();
  world.run_for(1s);
  EXPECT_THAT(owner.seen->requests, ElementsAre("create", "list", "remove"));
  EXPECT_THAT(other.seen->requests, ElementsAre("create", "list", "read", "read"));
  EXPECT_THAT(third.seen->requests, ElementsAre("create", "list", "list", "remove"));
}

// ---- ACLs -----------------------------------------------------------------------------------------------------------

struct protected_reservation : reservation {
  protected_reservation() {
    wait_for<created>(world, [&](auto done) { owner.zk.async_create("/l", "", {}, std::move(done)); }).value();
    wait_for<void>(world, [&](auto done) { owner.zk.async_add_auth("digest", "ann:secret", std::move(done)); }).value();
  }
  void use_acl(acl_list acl) { owner.lock = mutex(owner.zk, {.path = "/l", .parent_acl = std::move(acl)}); }
};

TEST_F(protected_reservation, is_refused_if_its_owner_could_not_use_it) {
  for (const auto missing : {perms::read, perms::write}) {
    use_acl({{perms::all & ~missing, "world", "anyone"}});
    const auto refused = owner.reserve("run", never);
    EXPECT_TRUE(code_of(refused) == errc::no_auth && refused.error().outcome() == outcome::not_applied);
    world.run_for(50ms);
    EXPECT_THAT(znodes(), IsEmpty());
  }
}

TEST_F(protected_reservation, keeps_strangers_out_and_waiting_until_its_release) {
  use_acl(creator_all_acl());
  (void)owner.reserve("run", 1s).value();
  EXPECT_EQ(code_of(other.step("run")), errc::no_auth);
  EXPECT_EQ(code_of(other.reserve("run", 1s)), errc::no_auth);
  EXPECT_EQ(code_of(other.release("run")), errc::no_auth);
  world.run_for(10s);
  EXPECT_FALSE(other.finds_it_free());
  other.queue_up();
  world.run_for(10s);
  ASSERT_THAT(other.seen->reports, SizeIs(1));
  EXPECT_THAT(other.seen->reports.front().message(), HasSubstr("READ and WRITE"));
  EXPECT_EQ(code_of(owner.step("run")), errc::ok);
  owner.release("run").value();
  EXPECT_LT(other.wait_until_held(), 2s);
}

// ---- ensembles ------------------------------------------------------------------------------------------------------

struct reservation_on_ensemble : reservation {
  reservation_on_ensemble() : reservation(patient_ensemble_with_observer()) {
    EXPECT_TRUE(other.finds_it_free());  // It creates the parent.
  }
};

TEST_F(reservation_on_ensemble, is_found_through_a_lagging_server) {
  const auto lagging = (*world.leader() + 1) % 3;
  move_to_server(other.process, lagging);
  move_to_server(owner.process, *world.leader());
  world.run_for(1s);
  world.lag_server(lagging, 500ms);
  (void)owner.reserve("run", never).value();
  EXPECT_EQ(code_of(other.step("run")), errc::ok);
  world.run_for(5s);
  owner.release("run").value();
  world.run_for(1s);
  (void)owner.reserve("run", never).value();
  EXPECT_EQ(code_of(other.release("run")), errc::ok);
}

TEST_F(reservation_on_ensemble, deletes_the_three_znodes_of_a_late_join) {
  late_write late(world, owner.process, owner.zk, {.containing = "pad2-"});
  (void)owner.reserve("run", never).value();
  owner.release("run").value();
  late.deliver();
  ASSERT_THAT(znodes(), SizeIs(3));
  const auto session = owner.zk.session().id;
  other.queue_up();
  EXPECT_LT(other.wait_until_held(), 5s);
  EXPECT_EQ(owner.zk.session().id, session);
}

TEST_F(reservation_on_ensemble, is_not_made_by_a_late_conversion) {
  late_write late(world, owner.process, owner.zk, {.containing = "-for-"});
  (void)owner.reserve("run", never).value();
  owner.release("run").value();
  late.deliver();
  EXPECT_THAT(znodes(), IsEmpty());
}

TEST_F(reservation_on_ensemble, survives_a_late_release_once_it_has_been_used_again) {
  for (const bool by_step : {false, true}) {
    (void)other.reserve("run", never).value();
    late_write late(world, owner.process, owner.zk, {.containing = "-for-"});
    std::stop_source stop;
    owner.lock.async_release_reserved("run", {}, {.stop = stop.get_token()});
    ASSERT_TRUE(late.wait_until_held());
    stop.request_stop();
    move_to_server(other.process, *world.leader());
    user killed(world);
    move_to_server(killed.process, *world.leader());
    if (by_step) {
      killed.held = killed.step("run").value();
      killed.process.crash();
      ASSERT_TRUE(world.run_until([&] { return znodes().size() == 1; }));
    } else {
      (void)other.reserve("run", never).value();
    }
    late.deliver();
    EXPECT_THAT(znodes(), SizeIs(1));
  }
}

TEST_F(reservation_on_ensemble, is_not_revived_by_a_late_step) {
  (void)other.reserve("run", never).value();
  late_write late(world, owner.process, owner.zk, {.containing = "-for-"});
  std::optional<errc> ended;
  owner.lock.async_acquire_reserved("run", [&](const result<held_lock>& got) { ended = code_of(got); });
  ASSERT_TRUE(late.wait_until_held());
  owner.process.pause();
  move_to_server(other.process, *world.leader());
  other.release("run").value();
  owner.process.resume();
  ASSERT_TRUE(world.run_until([&] { return ended.has_value(); }));
  late.deliver();
  EXPECT_EQ(ended, errc::ownership_lost);
  EXPECT_THAT(znodes(), IsEmpty());
}

}  // namespace zkr::testing::reservation_sim_test
