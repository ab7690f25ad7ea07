// The workloads of counters, values, configurations and notifications.
#include "crowds/crowd.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/shared_value.hpp"

namespace zkr::bench {
namespace {

void additions(crowd& run) {
  const int repeats = run.blocks() ? 5 : 1;
  const auto sum = run.objects<counter>(counter_options{.path = "/counter"});
  counter referee(run.direct, {.path = "/counter"});
  referee.set(0).value();
  run.start();
  run.launch(
      repeats, [&](int i) { return sum(i).add(1, run.wait); },
      [&](int i, auto done) { sum(i).async_add(1, std::move(done), run.wait); });
  run.join();
  const int added = repeats * run.size;
  if (!run.has_failed() && referee.get().value() != added) run.fail("the sum is wrong");
  run.finish(added);
}

void updates(crowd& run) {
  const auto value = run.objects<shared_value>(shared_value_options{.path = "/value"});
  const auto append = [](const std::string& now) { return std::optional(now + "x"); };
  (void)run.direct.create("/value").value();
  run.start();
  run.launch(
      2, [&](int i) { return value(i).update(append, run.wait); },
      [&](int i, auto done) { value(i).async_update(append, std::move(done), run.wait); });
  run.join();
  const int updated = 2 * run.size;
  if (!run.has_failed() && run.direct.get("/value").value().stat.data_length != updated) run.fail("an update is lost");
  run.finish(updated);
}

config_content hundred_keys() {
  config_content content;
  for (int i = 0; i < 100; ++i) content["key." + std::to_string(i)] = payload;
  return content;
}

void publishers(crowd& run) {
  config_store referee(run.direct, {.path = "/config"});
  (void)referee.replace(hundred_keys()).value();
  const auto clients = run.connect(run.size);
  run.start();
  run.launch_threads([&](int i) {
    config_store store(*clients[static_cast<std::size_t>(i)], {.path = "/config"});
    run.check(store.publish({{"new." + std::to_string(i), "x"}}, {}, run.wait));
  });
  run.join();
  if (!run.has_failed() && std::ssize(referee.replace(hundred_keys()).value().changes) != run.size) {
    run.fail("a publication is lost");
  }
  run.finish(run.size);
}

void config_readers(crowd& run) {
  config_store publisher(run.direct, {.path = "/config"});
  (void)publisher.replace(hundred_keys()).value();
  std::deque<config_store> readers;
  for (auto* one : run.connect(run.size)) readers.emplace_back(*one, config_store_options{.path = "/config"});
  run.launch_threads([&](int i) { run.check(readers[static_cast<std::size_t>(i)].start()); });
  run.join();
  run.start();
  const auto generation = publisher.publish({{"key.0", "changed"}}).value().generation;
  for (const auto& one : readers) run.until([&] { return one.snapshot()->generation == generation; });
  run.finish(run.size);
}

/// Readers of notifications, and the number of notifications that they have received in all.
struct notified_readers {
  notified_readers(crowd& run, int count, const change_notifications_options& options) {
    for (auto* one : run.connect(count)) {
      subscriptions.push_back(change_notifications(*one, options).observe([this](const change_report& report) {
        received += static_cast<int>(report.changes.size());
        ++reports;
      }));
    }
  }

  std::atomic<int> received = 0;
  std::atomic<int> reports = 0;
  std::deque<subscription> subscriptions;
};

/// `size` notifications are retained.
void notifications(crowd& run) {
  constexpr int readers = 3;
  constexpr int published = 5;
  const change_notifications_options options{.path = "/changes"};
  change_notifications publisher(run.direct, options);
  (void)publisher.publish(payload).value();
  run.fill("/changes/change_", run.size - 1);
  const notified_readers all(run, readers, options);
  run.until([&] { return all.reports >= readers; });
  run.start();
  const int before = all.received;
  for (int i = 1; i <= published; ++i) {
    run.check(publisher.publish(payload));
    run.until([&] { return all.received >= before + i * readers; });
  }
  run.settle();
  run.finish(published * readers);
}

/// `size` readers see the same notifications expire.
void expiry(crowd& run) {
  constexpr int expiring = 100;
  (void)run.direct.create("/changes").value();
  run.fill("/changes/change_", expiring);
  const notified_readers all(run, run.size, {.path = "/changes", .retention = 500ms});
  run.until([&] { return all.received == expiring * run.size; });
  std::this_thread::sleep_for(600ms);
  run.start();
  run.fill("/changes/change_", 1);  // Readers judge the age of a notification by the newest one.
  run.until_children("/changes", 1);
  run.settle();
  run.finish(expiring);
}

}  // namespace

workloads value_workloads() {
  return {{"counter", additions},           {"shared-value", updates},
          {"publishers", publishers},       {"config-readers", config_readers},
          {"notifications", notifications}, {"expiry", expiry}};
}

}  // namespace zkr::bench
