// The workloads of registrations, groups and jobs.
#include <algorithm>

#include "crowds/crowd.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"

namespace zkr::bench {
namespace {

broker_info broker_record(int id) {
  return {.endpoints = {{.host = "broker-" + std::to_string(id) + ".example.org", .port = 9092}}, .rack = "a"};
}

/// `size` members call `enrol(client, number)`. Ten observers call `observe(client, count)`, and wait for all members.
template <typename Enrol, typename Observe>
void observed_group(crowd& run, Enrol enrol, Observe observe) {
  const auto members = run.connect(run.size);
  std::deque<std::atomic<std::size_t>> counts;
  std::deque<decltype(observe(run.direct, counts.front()))> views;
  for (auto* one : run.connect(10)) views.push_back(observe(*one, counts.emplace_back(0)));
  run.keep_results();
  run.start();
  run.launch_threads([&](int i) { run.record(enrol(*members[static_cast<std::size_t>(i)], i)); });
  run.join();
  for (const auto& count : counts) run.until([&] { return count == members.size() || run.has_failed(); });
  run.finish(run.size);
}

void members_join(crowd& run) {
  const membership_options options{.path = "/group"};
  observed_group(
      run, [&](client& own, int i) { return membership(own, options).join(std::to_string(i), payload); },
      [&](client& own, auto& count) {
        return membership(own, options).observe([&](const member_change& change) {
          count = change.now.members.size();
        });
      });
}

void services_join(crowd& run) {
  const service_discovery_options options{.base_path = "/services"};
  observed_group(
      run,
      [&](client& own, int) {
        return service_discovery(own, options)
            .register_service({.name = "shop", .address = "shop.example.org", .port = 80});
      },
      [&](client& own, auto& count) {
        return service_discovery(own, options).observe("shop", [&](const service_change& change) {
          count = change.now.instances.size();
        });
      });
}

broker_view count_brokers(client& own, std::atomic<std::size_t>& count) {
  return broker_registry(own).observe([&](const broker_change& change) { count = change.now.brokers.size(); });
}

void brokers_join(crowd& run) {
  observed_group(
      run, [](client& own, int i) { return broker_registry(own).register_broker(i, broker_record(i)); }, count_brokers);
}

/// One more broker joins and leaves. A unit is one change for one of the `size` brokers that stay.
void broker_changes(crowd& run) {
  constexpr int changes = 10;
  const auto staying = static_cast<std::size_t>(run.size);
  transaction records;
  records.create("/brokers").create("/brokers/ids");
  for (int i = 0; i < run.size; ++i) records.create("/brokers/ids/" + std::to_string(i), to_json(broker_record(i)));
  (void)run.direct.commit(std::move(records)).value();
  std::atomic<std::size_t> count = 0;
  const auto view = count_brokers(run.connect(), count);
  run.until([&] { return count == staying; });
  const auto path = "/brokers/ids/" + std::to_string(run.size);
  run.start();
  for (int i = 0; i < changes; i += 2) {
    run.check(run.direct.create(path, to_json(broker_record(run.size))));
    run.until([&] { return count == staying + 1; });
    run.check(run.direct.remove(path));
    run.until([&] { return count == staying; });
  }
  run.finish(changes * run.size);
}

void persistent_nodes(crowd& run) {
  auto& far = run.connect();
  const auto kept = [&](int i) {
    return persistent_node(far, {.path = "/nodes/" + std::to_string(i), .data = payload});
  };
  (void)run.direct.create("/nodes").value();
  run.keep_results();
  run.start();
  run.launch(
      1, [&](int i) { return kept(i).start(); }, [&](int i, auto done) { kept(i).async_start(std::move(done)); });
  run.join();
  run.finish(run.size);
}

/// The option is called `count` in release 0.6.0.
template <typename Options>
Options with_partitions(Options options, int count) {
  if constexpr (requires { options.initial_count; }) {
    options.initial_count = count;
  } else {
    options.count = count;
  }
  return options;
}

/// `size` members join at once, until each owns its share of the partitions.
void partition_members(crowd& run) {
  constexpr int share = 20;
  struct owner {
    std::map<int, partition> owned;  // Only the handlers of its client use it.
    std::atomic<std::size_t> count = 0;
  };
  std::deque<owner> owners;
  std::deque<partition_group> groups;
  const auto clients = run.connect(run.size);
  run.start();
  for (auto* one : clients) {
    auto& own = owners.emplace_back();
    const partition_group_options options{.path = "/partitions", .id = std::to_string(owners.size())};
    partition_handlers handlers{.on_assigned = [&own](partition given) {
      const int number = given.number();
      own.owned.insert_or_assign(number, std::move(given));
      own.count = own.owned.size();
    }};
    handlers.on_revoked = [&own](int number) {
      own.owned.erase(number);
      own.count = own.owned.size();
    };
    groups.emplace_back(*one, with_partitions(options, share * run.size))
        .async_join(std::move(handlers), [&](const result<void>& joined) { run.check(joined); });
  }
  run.until([&] { return std::ranges::all_of(owners, [](const owner& one) { return one.count == share; }); });
  run.finish(run.size);
}

/// One client registers `size` jobs, and runs each once.
void jobs(crowd& run) {
  auto& far = run.connect();
  run.start();
  run.launch_threads([&](int i) {
    scheduled_job job(far, {.path = "/jobs/" + std::to_string(i), .schedule = job_schedule::every(1s).value()});
    if (auto started = job.start_next(); run.check(started)) run.check(started->finish(0));
  });
  run.join();
  run.finish(run.size);
}

}  // namespace

workloads group_workloads() {
  return {{"members", members_join},
          {"services", services_join},
          {"brokers", brokers_join},
          {"broker-changes", broker_changes},
          {"persistent-nodes", persistent_nodes},
          {"partitions", partition_members},
          {"jobs", jobs}};
}

}  // namespace zkr::bench
