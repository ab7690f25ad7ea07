#include "support/public_objects.hpp"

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
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/timer.hpp"
#include "zkrecipes/tree.hpp"
#include "zkrecipes/watch_stream.hpp"

namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

template <typename T>
result<void> status_of(const result<T>& end) {
  return end.has_value() ? result<void>() : end.error();
}

template <typename T, typename Next>
result<void> both(const result<T>& first, Next next) {
  return first.has_value() ? status_of(next()) : first.error();
}

template <typename T>
result<void> give_up(result<T> got, const call_options& wait) {
  if (!got.has_value()) return got.error();
  if constexpr (requires { got->release(wait); }) {
    auto released = got->release(wait);
    const auto again = got->release(wait);
    return again || again.error().code() == errc::ownership_lost ? released : again;
  } else if constexpr (requires { got->remove(wait); }) {
    return got->remove(wait);
  } else if constexpr (requires { got->leave(wait); }) {
    return got->leave(wait);
  }
  return {};
}

/// A handler for a result of any type.
struct any_result {
  handler<std::shared_ptr<void>> to;

  template <typename T>
  void operator()(result<T> end) {
    if (!end.has_value()) return to(end.error());
    if constexpr (std::is_class_v<T> && !std::is_aggregate_v<T>) {
      to(std::shared_ptr<void>(assignable(*std::move(end))));
    } else {
      to(std::shared_ptr<void>(std::make_shared<result<T>>(std::move(end))));
    }
  }
};

template <typename Object>
std::shared_ptr<void> subscribe(Object& to, std::function<void()> told) {
  const auto tell = [told = std::move(told)](const auto& /*state*/) { told(); };
  if constexpr (requires { to.observe(tell); }) {
    return assignable(to.observe(tell));
  } else if constexpr (requires { to.watch(tell); }) {
    return assignable(to.watch(tell));
  }
  return nullptr;
}

template <typename Object, typename Block, typename Start>
used_object use(const std::shared_ptr<Object>& own, Block block, Start start) {
  return {[own, block](const call_options& wait) { return status_of(block(*own, wait)); },
          [own, start](handler<std::shared_ptr<void>> done) { start(*own, any_result{std::move(done)}); },
          [own](auto told) -> std::shared_ptr<void> { return subscribe(*own, std::move(told)); }};
}

template <typename Construct, typename Use>
object_kind kind_of(const std::string& name, Construct construct, Use use_as) {
  return {name, [=](const operations& zk, int id) {
            const auto make_empty = [=] { return construct(operations(), "/" + name, id); };
            return use_as(assignable(construct(zk, "/" + name, id), make_empty), id);
          }};
}

}  // namespace

#define ZKRECIPES_KIND(name, object, blocking, asynchronous)                                                           \
  kind_of(                                                                                                             \
      #name, [](const auto& zk, [[maybe_unused]] const std::string& path, [[maybe_unused]] int id) { return object; }, \
      [](const auto& made, [[maybe_unused]] int id) {                                                                  \
        return use(                                                                                                    \
            made, [=](auto& it, const call_options& wait) { return blocking; },                                        \
            [=](auto& it, any_result done) { asynchronous; });                                                         \
      })

std::vector<object_kind> public_objects() {
  static const broker_info broker{.endpoints = {{.host = "h", .port = 1}}};
  return {
      ZKRECIPES_KIND(operations, (operations(zk)), (it.get("/", {}, wait)), (it.async_get("/", std::move(done)))),
      ZKRECIPES_KIND(tree, (operations(zk)), (ensure_path(it, "/tree/a", {}, wait)),
                     (async_ensure_path(it, "/tree/a", {}, std::move(done)))),
      ZKRECIPES_KIND(timer, (timer(zk)), (it.wait_for(1ms, wait)), (it.async_wait_for(50ms, std::move(done)))),
      ZKRECIPES_KIND(watch_stream, (watch_stream<node_change>(zk, path)), (it.next(wait)),
                     (it.async_next(std::move(done)))),
      ZKRECIPES_KIND(mutex, (mutex(zk, {.path = path})), (give_up(it.acquire(wait), wait)),
                     (it.async_acquire(std::move(done)))),
      ZKRECIPES_KIND(cohort, (mutex(zk, {.path = path, .cohort = 4})), (give_up(it.acquire(wait), wait)),
                     (it.async_acquire(std::move(done)))),
      ZKRECIPES_KIND(shared_mutex, (shared_mutex(zk, {.path = path})), (give_up(it.acquire(wait), wait)),
                     (it.async_acquire(std::move(done)))),
      ZKRECIPES_KIND(semaphore, (semaphore(zk, {.path = path, .permits = 2})), (give_up(it.acquire(wait), wait)),
                     (it.async_acquire(std::move(done)))),
      ZKRECIPES_KIND(multi_lock, (multi_lock(zk).add(mutex_options{path + "/a"}).add(mutex_options{path + "/b"})),
                     (give_up(it.acquire(wait), wait)), (it.async_acquire(std::move(done)))),
      ZKRECIPES_KIND(leader_election, (leader_election(zk, {.path = path})), (give_up(it.campaign(wait), wait)),
                     (it.async_campaign(std::move(done)))),
      ZKRECIPES_KIND(ranked_election, (leader_election(zk, {.path = path, .priority = 1})),
                     (give_up(it.campaign(wait), wait)), (it.async_campaign(std::move(done)))),
      ZKRECIPES_KIND(claim_election, (claim_election(zk, {.path = path})), (give_up(it.campaign(wait), wait)),
                     (it.async_campaign(std::move(done)))),
      ZKRECIPES_KIND(barrier, (barrier(zk, {.path = path})), (give_up(it.wait(wait), wait)),
                     (it.async_wait(std::move(done)))),
      ZKRECIPES_KIND(double_barrier, (double_barrier(zk, {.path = path, .member_count = 1, .id = "a"})),
                     (give_up(it.enter(wait), wait)), (it.async_enter(std::move(done)))),
      ZKRECIPES_KIND(counter, (counter(zk, {.path = path})), (give_up(it.add(1, wait), wait)),
                     (it.async_add(1, std::move(done)))),
      ZKRECIPES_KIND(shared_value, (shared_value(zk, {.path = path})), (give_up(it.set("x", wait), wait)),
                     (it.async_set("x", std::move(done)))),
      ZKRECIPES_KIND(node_cache, (node_cache(zk, {.path = path})), (give_up(it.start(wait), wait)),
                     (it.async_start(std::move(done)))),
      ZKRECIPES_KIND(tree_cache, (tree_cache(zk, {.path = path})), (give_up(it.start(wait), wait)),
                     (it.async_start(std::move(done)))),
      ZKRECIPES_KIND(config_value,
                     (config_value<int>(zk, {.path = "/", .parse = [](const std::string&) { return result<int>(1); }})),
                     (it.start(wait)), (it.async_start(std::move(done)))),
      ZKRECIPES_KIND(config_store, (config_store(zk, {.path = path})),
                     (both(it.replace({{"k", "v"}}, {}, wait),
                           [&] { return both(it.start(wait), [&] { return it.content(1, wait); }); })),
                     (it.async_replace({{"k", "v"}}, {}, std::move(done)))),
      ZKRECIPES_KIND(persistent_node, (persistent_node(zk, {.path = path + std::to_string(id)})),
                     (give_up(it.start(wait), wait)), (it.async_start(std::move(done)))),
      ZKRECIPES_KIND(membership, (membership(zk, {.path = path})),
                     (give_up(it.join(std::to_string(id), "", wait), wait)),
                     (it.async_join(std::to_string(id), "", std::move(done)))),
      ZKRECIPES_KIND(broker_registry, (broker_registry(zk)), (give_up(it.register_broker(id, broker, wait), wait)),
                     (it.async_register_broker(id, broker, std::move(done)))),
      ZKRECIPES_KIND(service_discovery, (service_discovery(zk, {.base_path = path})),
                     (give_up(it.register_service({.name = "s"}, wait), wait)),
                     (it.async_register_service({.name = "s"}, std::move(done)))),
      ZKRECIPES_KIND(service_provider, (service_discovery(zk, {.base_path = "/service_discovery"})),
                     (it.provide("s", {}, wait)), (it.async_provide("s", {}, std::move(done)))),
      ZKRECIPES_KIND(change_notifications, (change_notifications(zk, {.path = path})),
                     (give_up(it.publish("x", {}, wait), wait)), (it.async_publish("x", {}, std::move(done)))),
      ZKRECIPES_KIND(work_queue, (work_queue(zk, {.path = path, .retry_delay = 0s})),
                     (both(it.put("x", wait), [&] { return give_up(it.take(wait), wait); })),
                     (it.async_put("x", {}), it.async_take(std::move(done)))),
      ZKRECIPES_KIND(scheduled_job, (scheduled_job(zk, {.path = path, .schedule = job_schedule::every(1s).value()})),
                     (give_up(it.start_next(wait), wait)), (it.async_start_next(std::move(done)))),
      ZKRECIPES_KIND(partition_group,
                     (partition_group(zk, {.path = path, .id = std::to_string(id), .initial_count = 4})),
                     (it.join({.on_assigned = [](const partition&) {}}, wait)),
                     (it.async_join({.on_assigned = [](const partition&) {}}, std::move(done)))),
      ZKRECIPES_KIND(partition_observer, (partition_observer(zk, "/partition_group")), (it.start(wait)),
                     (it.async_start(std::move(done)))),
      ZKRECIPES_KIND(partition_admin, (partition_admin(zk, "/partition_group")), (it.status(wait)),
                     (it.async_status(std::move(done)))),
  };
}

}  // namespace zkr::testing
