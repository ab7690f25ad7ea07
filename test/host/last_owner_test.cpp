#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <future>
#include <thread>

#include "support/eventually.hpp"
#include "zkrecipes/pollable_executor.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/testing/server_fixture.hpp"
#include "zkrecipes/watch_stream.hpp"

// A handler may be the last owner of the object that holds it, and the previous handler never sees an assignment's new value.
namespace zkr::testing::last_owner_test {

using namespace std::chrono_literals;
using owner = std::shared_ptr<void>;

/// Storage that outlives its object, so that a late write shows without a sanitizer, and a late use of a pointer crashes.
template <typename T>
struct watched_storage {
  static constexpr std::byte poison{0xa5};
  alignas(T) std::array<std::byte, sizeof(T)> bytes{};
  std::atomic<bool> is_destroyed = false;

  [[nodiscard]] bool is_untouched() const {
    return std::ranges::all_of(bytes, [](std::byte one) { return one == poison; });
  }
};

/// Builds an object whose last owner is what `make` has passed to the library, and then calls `end` with it.
template <typename Make, typename End>
void expect_no_late_write(const Make& make, const End& end) {
  using object = decltype(make(owner()));
  const auto storage = std::make_shared<watched_storage<object>>();
  auto* const address = reinterpret_cast<object*>(storage->bytes.data());
  owner last(nullptr, [storage, address](std::nullptr_t) {
    std::destroy_at(address);
    storage->bytes.fill(storage->poison);
    storage->is_destroyed = true;
  });
  ::new (address) object(make(last));
  last.reset();
  ASSERT_FALSE(storage->is_destroyed);
  end(*address);
  ASSERT_TRUE(eventually([&] { return storage->is_destroyed.load(); }));
  EXPECT_TRUE(storage->is_untouched());
}

template <typename Make>
void expect_safe_assignment(const char* name, const Make& make) {
  SCOPED_TRACE(name);
  using object = decltype(make(owner()));
  expect_no_late_write(make, [&](object& one) { one = make(owner()); });
  if constexpr (std::is_default_constructible_v<object>) expect_no_late_write(make, [](object& one) { one = {}; });
  if constexpr (std::is_copy_assignable_v<object>) {
    const object other = make(owner());
    expect_no_late_write(make, [&](object& one) { one = other; });
  }
}

auto keeping(owner kept) {
  return [kept = std::move(kept)](const auto&... /*report*/) {};
}

struct last_owner : server_fixture<::testing::Test> {
  std::string new_path() { return "/" + std::to_string(++paths); }

  // The loop does not run, so each handler is destroyed inside the call that ends it.
  std::unique_ptr<pollable_executor> loop = pollable_executor::create().value();
  client zk = connect({.callback_executor = loop.get()});
  int paths = 0;
};

TEST_F(last_owner, may_be_the_handler_of_a_subscription_or_a_view) {
  expect_safe_assignment("watch", [&](const owner& kept) { return zk.watch("/", keeping(kept)); });
  expect_safe_assignment("watch_children", [&](const owner& kept) { return zk.watch_children("/", keeping(kept)); });
  expect_safe_assignment("watch_session", [&](const owner& kept) { return zk.watch_session(keeping(kept)); });
  tree_cache cache(zk, {.path = "/tree"});
  expect_safe_assignment("tree_cache", [&](const owner& kept) { return cache.observe(keeping(kept)); });
  counter count(zk, {.path = "/count"});
  expect_safe_assignment("counter", [&](const owner& kept) { return count.watch(keeping(kept)); });
  leader_election election(zk, {.path = "/election"});
  expect_safe_assignment("election", [&](const owner& kept) { return election.observe(keeping(kept)); });
  change_notifications changes(zk, {.path = "/changes"});
  expect_safe_assignment("changes", [&](const owner& kept) { return changes.observe(keeping(kept)); });
  membership group(zk, {.path = "/group"});
  expect_safe_assignment("member_view", [&](const owner& kept) { return group.observe(keeping(kept)); });
  broker_registry brokers(zk);
  expect_safe_assignment("broker_view", [&](const owner& kept) { return brokers.observe(keeping(kept)); });
  service_discovery services(zk, {.base_path = "/services"});
  expect_safe_assignment("service_view", [&](const owner& kept) { return services.observe("s", keeping(kept)); });
}

TEST_F(last_owner, may_be_an_observer_that_its_source_shares) {
  const auto threaded = connect();
  auto member = membership(threaded, {.path = "/group"}).join("a").value();
  expect_safe_assignment("registration", [&](const owner& kept) { return member.observe(keeping(kept)); });
  config_store store(threaded, {.path = "/store"});
  expect_safe_assignment("config_store", [&](const owner& kept) { return store.observe(keeping(kept)); });
}

TEST_F(last_owner, may_be_a_function_of_a_wrapper_or_a_recipe) {
  expect_safe_assignment("inline", [](const owner& kept) { return unique_function<void()>(keeping(kept)); });
  expect_safe_assignment("heap", [](const owner& kept) {
    return unique_function<void()>([kept, large = std::array<char, 100>()] { (void)large; });
  });
  expect_safe_assignment("work", [](const owner& kept) {
    return work_function<partition>([kept](partition&) { return work_outcome::done; });
  });
  const auto threaded = connect();
  expect_safe_assignment("config_value", [&](const owner& kept) {
    return config_value<int>(threaded, {.path = "/", .parse = [kept](const std::string&) { return result<int>(1); }});
  });
  expect_safe_assignment("config_store", [&](const owner& kept) {
    const auto validate = [kept](const config_content&) { return result<void>(); };
    return config_store(threaded, {.path = "/store", .validate = validate});
  });
  expect_safe_assignment("partition_group", [&](const owner& kept) {
    partition_group group(zk, {.path = new_path(), .id = "a", .initial_count = 1});
    EXPECT_TRUE(group.join({.on_assigned = keeping(kept)}));
    return group;
  });
  expect_safe_assignment("scheduled_job", [&](const owner& kept) {
    const auto clock = [kept] { return job_time(); };
    return scheduled_job(zk, {.path = "/job", .schedule = job_schedule::every(1s).value(), .clock = clock});
  });
}

TEST_F(last_owner, may_be_the_handler_of_a_pending_next) {
  const auto threaded = connect();
  const auto make = [&](const owner& kept) {
    watch_stream<node_change> stream(threaded, "/absent");
    EXPECT_TRUE(stream.next());
    stream.async_next(keeping(kept));
    return stream;
  };
  expect_safe_assignment("assignment", make);
  expect_no_late_write(make, [](auto& stream) { stream.cancel(); });
}

TEST_F(last_owner, may_be_a_handler_of_the_client) {
  const auto make = [&](const owner& kept) {
    auto own = connect();
    EXPECT_TRUE(own.exists("/", {.watch = keeping(kept)}));
    return own;
  };
  expect_safe_assignment("client", make);
  expect_no_late_write(make, [](client& own) { own.close(); });
  expect_no_late_write(make, [](client& own) { own.async_close({}); });
}

TEST_F(last_owner, of_the_new_function_may_be_the_previous_one) {
  auto next = std::make_unique<unique_function<int()>>([] { return 2; });
  auto& owned = *next;
  unique_function<int()> current = [next = std::move(next)] { return 1; };
  current = std::move(owned);
  EXPECT_EQ(current(), 2);
}

struct assignment : server_fixture<::testing::Test> {};

TEST_F(assignment, keeps_a_running_handler_from_cancelling_the_next_subscription) {
  auto zk = connect();
  subscription watching;
  std::promise<void> stored;
  std::promise<void> runs;
  auto next = zk.watch_session([](const session_info&) {});
  watching = zk.watch("/", [&](const node_change&) {
    stored.get_future().wait();
    runs.set_value();
    EXPECT_TRUE(eventually([&] { return !watching.active(); }));
    watching.cancel();
  });
  stored.set_value();
  runs.get_future().wait();
  watching = std::move(next);
  EXPECT_TRUE(watching.active());
}

TEST_F(assignment, shows_the_previous_client_to_its_last_handlers) {
  auto zk = connect();
  auto next = connect();
  const auto next_id = next.session().id;
  auto seen = session_state::connected;
  ASSERT_TRUE(zk.exists("/", {.watch = [&](const watch_event&) { seen = zk.session().state; }}));
  zk = std::move(next);
  EXPECT_EQ(seen, session_state::closed);
  EXPECT_EQ(zk.session().id, next_id);
}

TEST_F(assignment, ends_the_previous_value_although_the_source_lives_on) {
  auto zk = connect();
  auto member = double_barrier(zk, {.path = "/a", .member_count = 1, .id = "a"}).enter().value();
  auto other = double_barrier(zk, {.path = "/b", .member_count = 1, .id = "a"}).enter().value();
  const auto first = member.path();
  member = std::move(other);
  EXPECT_TRUE(eventually([&] { return !zk.get(first).has_value(); }));
  EXPECT_TRUE(zk.get(member.path()));
}

TEST_F(assignment, lets_a_registration_follow_one_of_the_same_path) {
  auto zk = connect();
  membership group(zk, {.path = "/group"});
  auto member = group.join("a", "first").value();
  member = {};
  member = group.join("a", "second").value();
  ASSERT_TRUE(member.set_data("third"));
  EXPECT_EQ(zk.get("/group/a").value().data, "third");
}

}  // namespace zkr::testing::last_owner_test
