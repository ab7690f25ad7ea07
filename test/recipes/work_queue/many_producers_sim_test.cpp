#include "recipes/work_queue/crowd.hpp"
#include "sim/late_write.hpp"
#include "testing/exploration/quota_keeper.hpp"

namespace zkr::testing::of_crowded_queues {
namespace {

struct producers : crowd {
  using crowd::crowd;

  /// Adds producers that have put one task each.
  std::vector<member*> add_many(std::size_t count, const work_queue_options& options = {.path = "/q"},
                                const client_options& login = {}) {
    std::vector<member*> added;
    while (added.size() < count) EXPECT_TRUE(put(*added.emplace_back(&add(options, login))));
    return added;
  }
  /// Puts tasks one after the other, and checks that each ID belongs to its task.
  void stream(member& by, int count, std::size_t bytes = 100, const call_options& wait = {}) {
    if (count == 0) return;
    ++pending;
    auto data = std::to_string(++names) + ' ';
    data.resize(bytes, 'x');
    const auto judge = [=, this, &by, began = world.now()](const result<std::int64_t>& id) {
      --pending;
      slowest = std::max(slowest, world.now() - began);
      id ? (void)stored.emplace_back(*id, data) : errors.push_back(id.error());
      stream(by, count - 1, bytes, wait);
    };
    by.queue.async_put(data, judge, wait);
  }
  void finish() {
    ASSERT_TRUE(world.run_until([&] { return pending == 0; }));
    for (const auto& [id, data] : stored) EXPECT_EQ(world.find("/q/tasks/" + std::to_string(id)).value().data, data);
  }
  void race(const std::vector<member*>& some, int each, std::size_t bytes = 100) {
    for (auto* const one : some) stream(*one, each, bytes);
    finish();
  }
  /// Makes a producer post an offer, and pauses it before it can serve the line.
  void pause_in_line(member& one, const call_options& wait = {}) {
    commit(transaction().create("/q/offers").create("/q/offers/!-0000000000"));
    while (below("offers").size() < 2) {
      if (pending == 0) stream(one, 1, 100, wait);
      world.run_for(round_trip / 2);
    }
    world.run_for(5 * round_trip);
    one.process.pause();
  }
  void open_line() { commit(transaction().remove("/q/offers/!-0000000000")); }

  int pending = 0;
  int names = 0;
  duration slowest{};
  std::vector<std::pair<std::int64_t, std::string>> stored;
  std::vector<error> errors;
};

client_options user(const std::string& name, acl_list acl) {
  return {.auth = {{"digest", name + ":secret"}}, .default_acl = std::move(acl)};
}

TEST(many_producers, two_hundred_need_eight_requests_for_a_put_and_none_fails) {
  producers at;
  const auto all = at.add_many(200);
  at.requests = 0;
  at.race(all, 5);
  EXPECT_EQ(at.stored.size(), 1000U);
  EXPECT_EQ(at.below("tasks").size(), 1200U);
  EXPECT_LE(at.requests, 8000U);
  EXPECT_LT(at.slowest, 30 * round_trip);
  EXPECT_THAT(at.below("offers"), IsEmpty());
}

TEST(many_producers, one_alone_needs_one_round_trip_also_after_a_crowd_has_left) {
  producers at;
  const auto all = at.add_many(4);
  at.race(all, 5);
  at.race({all[0]}, 4);
  at.requests = 0;
  const auto began = at.world.now();
  at.race({all[0]}, 80);
  EXPECT_LE(at.world.now() - began, 82 * round_trip);
  EXPECT_GE(at.requests, 80U);
  EXPECT_LE(at.requests, 96U);
}

TEST(many_producers, one_that_never_pauses_lets_the_others_in) {
  producers at;
  const auto all = at.add_many(2);
  at.stream(*all[0], 300);
  at.world.run_for(20 * round_trip);
  at.race({all[1]}, 3);
  EXPECT_LT(at.slowest, 40 * round_trip);
}

TEST(many_producers, the_line_of_a_paused_one_is_served_within_a_second) {
  producers at;
  const auto all = at.add_many(20);
  at.pause_in_line(*all[0]);
  at.open_line();
  for (std::size_t i = 1; i < all.size(); ++i) at.stream(*all[i], 5);
  EXPECT_TRUE(at.world.run_until([&] { return at.pending == 1; }, 2s));
  EXPECT_LT(at.slowest, 1s);
  all[0]->process.resume();
  at.finish();
  EXPECT_EQ(at.below("tasks").size(), 20 + at.stored.size());
}

TEST(many_producers, the_capacity_is_exact) {
  producers at;
  at.race(at.add_many(30, {.path = "/q", .capacity = 101}), 5);
  EXPECT_EQ(at.stored.size(), 71U);
  EXPECT_EQ(at.below("tasks").size(), 101U);
  for (const auto& why : at.errors) {
    EXPECT_EQ(std::pair(why.code(), why.outcome()), std::pair(errc::overloaded, outcome::not_applied));
  }
}

TEST(many_producers, each_call_of_a_batch_gets_its_own_ids) {
  producers at;
  const auto all = at.add_many(6);
  for (int i = 0; i < 4; ++i) {
    for (auto* const one : all) at.stream(*one, 5, i == 0 ? 0 : 100);
  }
  at.finish();
  EXPECT_EQ(at.below("tasks").size(), 6 + 120U);
}

TEST(many_producers, large_tasks_fit_into_the_smallest_request) {
  for (const std::size_t bytes : {50'000U, 200'000U}) {
    producers at;
    at.race(at.add_many(24, {.path = "/q", .max_task_bytes = bytes}, {.max_request_bytes = std::size_t{256} * 1024}), 2,
            bytes);
    EXPECT_EQ(at.stored.size(), 48U);
    if (bytes > 100'000) continue;
    EXPECT_LE(at.world.find("/q/tasks").value().stat.version, 24 + 28) << "two tasks share most transactions";
  }
}

TEST(many_producers, each_task_gets_the_acl_of_its_own_producer) {
  producers at;
  ASSERT_TRUE(at.put(at.admin));
  at.commit(transaction().create("/q/offers"));
  auto acl = creator_all_acl();
  acl.push_back({perms::read | perms::write | perms::admin, "world", "anyone"});
  auto all = at.add_many(8, {.path = "/q"}, user("ann", acl));
  for (auto* const one : at.add_many(8, {.path = "/q"}, user("bob", acl))) all.push_back(one);
  for (std::size_t i = 0; i < all.size(); ++i) at.stream(*all[i], 10, i < 8 ? 10 : 20);
  at.finish();
  EXPECT_EQ(at.stored.size(), 160U);
  EXPECT_LT(at.world.find("/q/tasks").value().stat.version, 17 + 80) << "producers have shared transactions";
  for (const auto& task : at.stored) {
    const auto found = wait_for<node_acl>(at.world, [&](auto done) {
      at.admin.zk.async_get_acl("/q/tasks/" + std::to_string(task.first), std::move(done));
    });
    EXPECT_EQ(found.value().acl.front().id, digest_id(task.second.size() == 10 ? "ann:secret" : "bob:secret"));
  }
}

TEST(many_producers, others_put_nothing_for_one_that_has_lost_a_permission) {
  for (const auto lost : {perms::create, perms::write}) {
    producers at;
    auto all = at.add_many(8, {.path = "/q"}, user("ann", open_acl()));
    all.push_back(at.add_many(1).front());
    at.race(all, 20);  // long enough for each to use the line
    const acl_list acl{{perms::all & ~lost, "world", "anyone"}, {perms::all, "digest", digest_id("ann:secret")}};
    ASSERT_TRUE(wait_for<void>(
        at.world, [&](auto done) { at.admin.zk.async_set_acl("/q/tasks", acl, any_version, std::move(done)); }));
    for (std::size_t i = 0; i < 8; ++i) at.stream(*all[i], 30);
    at.world.run_for(20 * round_trip);
    at.race({all.back()}, 20);
    EXPECT_EQ(at.below("tasks").size(), 9 + 180 + 240U);
    EXPECT_EQ(at.errors.size(), 20U);
    for (const auto& why : at.errors) EXPECT_EQ(why.code(), errc::no_auth);
  }
}

TEST(many_producers, back_off_under_a_hard_quota_or_if_they_may_not_create_the_line) {
  for (const bool has_quota : {false, true}) {
    producers at;
    ASSERT_TRUE(at.put(at.admin));
    if (has_quota) at.commit(quota_creation("/q", 1000));
    const acl_list acl{{has_quota ? perms::all : perms::read, "world", "anyone"}};
    ASSERT_TRUE(wait_for<void>(at.world,
                               [&](auto done) { at.admin.zk.async_set_acl("/q", acl, any_version, std::move(done)); }));
    at.race(at.add_many(8), 5);
    EXPECT_EQ(at.stored.size(), 40U);
    EXPECT_FALSE(at.world.find("/q/offers"));
  }
}

TEST(many_producers, a_put_that_is_cancelled_in_the_line_withdraws_its_offer) {
  producers at;
  auto& one = *at.add_many(1).front();
  std::stop_source stop;
  at.pause_in_line(one, {.stop = stop.get_token()});
  one.process.resume();
  stop.request_stop();
  at.world.run_for(2s);
  ASSERT_EQ(at.errors.size(), 1U);
  EXPECT_EQ(at.errors[0].outcome(), outcome::unknown);
  EXPECT_EQ(at.below("offers").size(), 1U);
  EXPECT_EQ(at.below("tasks").size(), 1 + at.stored.size());
}

TEST(many_producers, an_offer_that_is_malformed_or_has_lost_its_marker_stops_no_other) {
  for (const bool is_malformed : {false, true}) {
    producers at;
    const auto all = at.add_many(6);
    at.pause_in_line(*all[0]);
    at.open_line();
    const auto offer = at.below("offers").at(0);
    at.commit(is_malformed ? transaction().set(offer, "900 short")
                           : transaction().remove("/q/producers/" + offer.substr(10, offer.find('.') - 10)));
    for (std::size_t i = 1; i < all.size(); ++i) at.stream(*all[i], 3);
    EXPECT_TRUE(at.world.run_until([&] { return at.pending == 1; }, 2s));
    EXPECT_THAT(at.below("offers"), IsEmpty());
    all[0]->process.resume();
    at.finish();
    EXPECT_EQ(at.errors.size(), is_malformed ? 0U : 1U);
    EXPECT_EQ(at.below("tasks").size(), 6 + at.stored.size());
  }
}

TEST(many_producers, each_put_is_stored_once_whatever_is_lost) {
  for (std::size_t run = 0; run < std::size_t{2} * 3 * 24; ++run) {
    SCOPED_TRACE(run);
    producers at;
    const auto all = at.add_many(3);
    auto& victim = all[run / 2 % 3]->process;
    run % 2 == 0 ? at.world.lose_next_reply(victim, run / 6) : at.world.lose_next_request(victim, run / 6);
    at.race(all, 4);
    EXPECT_EQ(at.stored.size(), 12U);
    EXPECT_EQ(at.below("tasks").size(), 15U);
    EXPECT_THAT(at.below("offers"), IsEmpty());
  }
}

TEST(many_producers, each_put_is_stored_once_if_its_producer_moves_to_a_lagging_follower) {
  for (int run = 0; run < 24; ++run) {
    SCOPED_TRACE(run);
    producers at({.servers = 3});
    const auto all = at.add_many(8);
    for (auto* const one : all) one->process.refuse(0, true);
    for (auto* const one : all) at.world.drop_connections(one->process);
    at.world.run_for(1s);
    for (auto* const one : all) at.stream(*one, 8);
    at.world.run_for(30 * round_trip);
    at.world.lag_server(0, 4 * round_trip);
    at.world.run_for(10 * round_trip + run * round_trip / 2);
    for (auto* const one : all) {
      for (std::size_t server = 0; server < 3; ++server) one->process.refuse(server, server != 0);
      at.world.drop_connections(one->process);
    }
    at.finish();
    EXPECT_EQ(at.stored.size(), 64U);
    EXPECT_EQ(at.below("tasks").size(), 72U);
  }
}

TEST(many_producers, a_put_that_cannot_read_its_answer_reports_the_cause) {
  const login_options login{"ann", "secret"};
  producers at({.users = {login}});
  auto& one = *at.add_many(1, {.path = "/q"}, {.login = login, .default_acl = open_acl()}).front();
  at.pause_in_line(one);
  at.commit(transaction().remove(at.below("offers").at(1)));
  at.world.lose_next_request(one.process);
  at.world.fail_logins(one.process, login_failure::rejected);
  one.process.resume();
  at.finish();
  ASSERT_EQ(at.errors.size(), 1U);
  EXPECT_EQ(std::pair(at.errors[0].code(), at.errors[0].outcome()), std::pair(errc::auth_failed, outcome::unknown));
}

TEST(many_producers, the_late_copy_of_an_offer_is_not_applied) {
  producers at(patient_ensemble_with_observer());
  auto& one = *at.add_many(1).front();
  at.commit(transaction().create("/q/offers").create("/q/offers/!-0000000000"));
  late_write late(at.world, one.process, one.zk, {.containing = ".1.100."});
  at.race({&one}, 1);
  late.deliver();
  at.world.run_for(5 * round_trip);
  EXPECT_EQ(at.stored.size(), 1U);
  EXPECT_EQ(at.below("offers").size(), 1U);
  EXPECT_EQ(at.below("tasks").size(), 2U);
}

TEST(many_producers, served_offers_do_not_fill_the_limit_of_ephemeral_znodes) {
  producers at;
  const auto all = at.add_many(8, {.path = "/q"}, {.max_ephemeral_bytes = 1000});
  at.race(all, 5);
  at.requests = 0;
  at.race(all, 100);
  EXPECT_LE(at.requests, 800 * 6U);
}

}  // namespace
}  // namespace zkr::testing::of_crowded_queues
