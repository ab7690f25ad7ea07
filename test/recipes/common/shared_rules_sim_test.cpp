#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <vector>

#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/multi_lock.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// The rules of docs/recipes/promises.md and grant.hpp for all recipe objects and all grants. A new recipe or grant needs one entry below.
namespace zkr::testing::shared_rules_test {
namespace {

using namespace std::chrono_literals;

/// Receives the error code of any call.
struct outcome_of {
  std::shared_ptr<std::vector<errc>> codes = std::make_shared<std::vector<errc>>();
  template <typename T>
  void operator()(const result<T>& end) const {
    codes->push_back(end.has_value() ? errc::ok : end.error().code());
  }
};

template <typename Subject>
struct in_a_world : ::testing::TestWithParam<Subject> {
  errc await(const outcome_of& call) {
    EXPECT_TRUE(world.run_until([&] { return !call.codes->empty(); }, 30s));
    world.run_for(1s);
    EXPECT_EQ(call.codes->size(), 1U);
    return call.codes->empty() ? errc::timed_out : call.codes->front();
  }

  simulation world;
  simulation::process& process = world.add_process();
  client zk = process.connect({.session_timeout = 4s}).value();
};

// ---- Recipe objects ----

struct recipe_subject {
  std::string name;
  /// Creates the object and moves it. Then it makes one call, on the old object or on the new one.
  std::function<std::shared_ptr<void>(const operations&, bool on_old, outcome_of)> call;
  friend std::ostream& operator<<(std::ostream& to, const recipe_subject& one) { return to << one.name; }
};

template <typename Recipe, typename Options, typename Call>
recipe_subject recipe(std::string name, Options options, Call call) {
  return {std::move(name), [options, call](const operations& zk, bool on_old, const outcome_of& done) {
            auto both = std::make_shared<std::vector<Recipe>>();
            both->reserve(2);
            both->emplace_back(zk, options());
            both->push_back(std::move(both->front()));
            call(on_old ? both->front() : both->back(), done);
            return std::shared_ptr<void>(std::move(both));
          }};
}

// NOLINTNEXTLINE(bugprone-macro-parentheses): the arguments are a type, an initializer and a member call
#define ZKRECIPES_RECIPE(type, options, ...) \
  recipe<type>(                              \
      #type, [] { return options; }, [](type& it, const outcome_of& done) { it.__VA_ARGS__; })

using int_value = config_value<int>;
config_value_options<int> int_options() {
  return {.path = "/", .parse = [](std::string_view) { return result<int>(1); }};
}
scheduled_job_options job_options() { return {"/r", job_schedule::every(1s).value()}; }
partition_group_options group_options() { return {.path = "/r", .id = "a", .initial_count = 1}; }

std::vector<recipe_subject> recipes() {
  return {
      ZKRECIPES_RECIPE(barrier, barrier_options{"/r"}, async_set(done)),
      ZKRECIPES_RECIPE(broker_registry, broker_registry_options{}, async_brokers(done)),
      ZKRECIPES_RECIPE(change_notifications, change_notifications_options{"/r"}, async_publish("x", {}, done)),
      ZKRECIPES_RECIPE(claim_election, claim_election_options{"/r"}, async_campaign(done)),
      ZKRECIPES_RECIPE(config_store, config_store_options{"/r"}, async_replace({}, {}, done)),
      ZKRECIPES_RECIPE(int_value, int_options(), async_start(done)),
      ZKRECIPES_RECIPE(counter, counter_options{"/r"}, async_add(1, done)),
      ZKRECIPES_RECIPE(double_barrier, (double_barrier_options{"/r", 1, "a"}), async_enter(done)),
      ZKRECIPES_RECIPE(leader_election, leader_election_options{"/r"}, async_campaign(done)),
      ZKRECIPES_RECIPE(membership, membership_options{"/r"}, async_join("a", "", done)),
      ZKRECIPES_RECIPE(mutex, mutex_options{"/r"}, async_acquire(done)),
      ZKRECIPES_RECIPE(node_cache, node_cache_options{"/r"}, async_start(done)),
      ZKRECIPES_RECIPE(partition_group, group_options(), async_join({[](partition) {}}, done)),
      ZKRECIPES_RECIPE(partition_observer, std::string("/r"), async_start(done)),
      ZKRECIPES_RECIPE(persistent_node, persistent_node_options{"/r"}, async_start(done)),
      ZKRECIPES_RECIPE(scheduled_job, job_options(), async_start_next(done)),
      ZKRECIPES_RECIPE(semaphore, semaphore_options{"/r"}, async_acquire(done)),
      ZKRECIPES_RECIPE(service_discovery, service_discovery_options{"/r"}, async_instances("s", done)),
      ZKRECIPES_RECIPE(shared_mutex, shared_mutex_options{"/r"}, async_acquire(done)),
      ZKRECIPES_RECIPE(shared_value, shared_value_options{"/r"}, async_set("x", done)),
      ZKRECIPES_RECIPE(tree_cache, tree_cache_options{"/r"}, async_start(done)),
      ZKRECIPES_RECIPE(work_queue, work_queue_options{"/r"}, async_put("x", done)),
  };
}

using every_recipe = in_a_world<recipe_subject>;

TEST_P(every_recipe, works_after_it_was_moved) {
  const outcome_of call;
  const auto objects = GetParam().call(zk, false, call);
  EXPECT_EQ(await(call), errc::ok);
}

TEST_P(every_recipe, fails_and_writes_nothing_after_it_was_moved_from) {
  const auto before = world.nodes();
  const outcome_of call;
  const auto objects = GetParam().call(zk, true, call);
  EXPECT_NE(await(call), errc::ok);
  EXPECT_EQ(world.nodes(), before);
}

TEST_P(every_recipe, fails_with_closed_on_a_closed_client) {
  zk.close();
  const outcome_of call;
  const auto objects = GetParam().call(zk, false, call);
  EXPECT_EQ(await(call), errc::closed);
}

INSTANTIATE_TEST_SUITE_P(all, every_recipe, ::testing::ValuesIn(recipes()),
                         [](const auto& of) { return of.param.name; });

// ---- Grants ----

/// A grant, the recipe object that has to outlive it, and a call of the grant's own class.
struct acquired {
  std::shared_ptr<void> source;
  std::shared_ptr<grant> held;
  std::function<void(outcome_of)> own_call;
};

struct grant_subject {
  std::string name;
  std::function<void(const operations&, acquired&)> acquire;
  friend std::ostream& operator<<(std::ostream& to, const grant_subject& one) { return to << one.name; }
};

template <typename Grant, typename Call>
handler<Grant> into(acquired& got, Call call) {
  return [&got, call](result<Grant> given) {
    if (!given || got.held) return;
    const auto own = std::make_shared<Grant>(*std::move(given));
    got.held = own;
    got.own_call = [own, call](const outcome_of& done) { call(*own, done); };
  };
}

void release(grant& held, const outcome_of& done) { held.async_release(done); }
void set_data(leadership& lead, const outcome_of& done) { lead.async_set_data("x", done); }

std::vector<grant_subject> grants() {
  using on = const operations&;
  return {
      {"mutex", [](on zk, acquired& got) { mutex(zk, {"/r"}).async_acquire(into<held_lock>(got, release)); }},
      {"reader",
       [](on zk, acquired& got) { shared_mutex(zk, {"/r"}).async_acquire_shared(into<held_lock>(got, release)); }},
      {"permit", [](on zk, acquired& got) { semaphore(zk, {"/r"}).async_acquire(into<permit>(got, release)); }},
      {"leadership",
       [](on zk, acquired& got) { leader_election(zk, {"/r"}).async_campaign(into<leadership>(got, set_data)); }},
      {"claim",
       [](on zk, acquired& got) { claim_election(zk, {"/r"}).async_campaign(into<leadership>(got, set_data)); }},
      {"job_run",
       [](on zk, acquired& got) {
         const auto finish = [](job_run& run, const outcome_of& done) { run.async_finish(0, done); };
         scheduled_job(zk, job_options()).async_start_next(into<job_run>(got, finish));
       }},
      {"claimed_task",
       [](on zk, acquired& got) {
         const auto finish = [](claimed_task& task, const outcome_of& done) { task.async_finish({}, done); };
         work_queue queue(zk, {"/r"});
         queue.async_put("x", {});
         queue.async_take(into<claimed_task>(got, finish));
       }},
      {"partition",
       [](on zk, acquired& got) {
         const auto save = [](partition& owned, const outcome_of& done) { owned.async_save_checkpoint("x", done); };
         const auto group = std::make_shared<partition_group>(zk, group_options());
         group->async_join({[keep = into<partition>(got, save)](partition given) mutable { keep(std::move(given)); }},
                           {});
         got.source = group;
       }},
  };
}

struct every_grant : in_a_world<grant_subject> {
  every_grant() {
    GetParam().acquire(zk, got);
    EXPECT_TRUE(world.run_until([this] { return got.held != nullptr; }));
  }

  void expect_ended() {
    auto& held = *got.held;
    EXPECT_FALSE(held.held());
    EXPECT_EQ(held.remaining(), duration::zero());
    const outcome_of own;
    got.own_call(own);
    EXPECT_EQ(await(own), errc::ownership_lost);
    const outcome_of released;
    held.async_release(released);
    EXPECT_EQ(await(released), errc::ownership_lost);
    EXPECT_EQ(code_of(held.release()), errc::ownership_lost);
  }

  acquired got;
};

TEST_P(every_grant, has_ended_after_its_release) {
  const auto lost = got.held->lost();
  EXPECT_TRUE(got.held->release());
  expect_ended();
  EXPECT_FALSE(lost.stop_requested());
}

TEST_P(every_grant, has_ended_after_its_session) {
  process.cut();
  world.run_for(10s);
  process.heal();
  EXPECT_TRUE(got.held->lost().stop_requested() && got.held->at_risk().stop_requested());
  expect_ended();
}

TEST_P(every_grant, has_ended_after_its_client) {
  zk.close();
  world.run_for(1s);
  EXPECT_TRUE(got.held->lost().stop_requested());
  expect_ended();
}

TEST_P(every_grant, has_ended_after_it_was_moved_from) {
  const grant other = std::move(*got.held);
  EXPECT_TRUE(other.held());
  EXPECT_FALSE(got.held->held());
  const outcome_of released;
  got.held->async_release(released);
  EXPECT_EQ(await(released), errc::ownership_lost);
  EXPECT_TRUE(other.held());
}

TEST_P(every_grant, says_that_a_release_that_has_timed_out_may_still_be_applied) {
  process.cut();
  const auto end =
      wait_for<void>(world, [&](auto done) { got.held->async_release(std::move(done), {.timeout = 100ms}); });
  ASSERT_EQ(code_of(end), errc::timed_out);
  EXPECT_EQ(end.error().outcome(), outcome::unknown);
}

INSTANTIATE_TEST_SUITE_P(all, every_grant, ::testing::ValuesIn(grants()), [](const auto& of) { return of.param.name; });

}  // namespace
}  // namespace zkr::testing::shared_rules_test
