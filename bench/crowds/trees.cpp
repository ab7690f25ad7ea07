// The workloads of trees and caches.
#include "crowds/crowd.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::bench {
namespace {

/// Creates /tree with `size` znodes, of which at most 1,000 share a parent.
void plant_tree(crowd& run) {
  (void)run.direct.create("/tree").value();
  for (int left = run.size - 1; left > 0; left -= 1000) {
    const auto parent = "/tree/" + std::to_string(left);
    (void)run.direct.create(parent).value();
    run.fill(parent + "/n", std::min(left, 1000) - 1);
  }
}

void only_tree(crowd& run) {
  plant_tree(run);
  run.finish(run.size);
}

void tree_read(crowd& run) {
  plant_tree(run);
  auto& far = run.connect();
  run.start();
  if (const auto all = read_tree(far, "/tree", {}, run.wait); run.check(all) && std::ssize(*all) != run.size)
    run.fail("znodes are missing");
  run.finish(run.size);
}

void tree_removal(crowd& run) {
  plant_tree(run);
  auto& far = run.connect();
  run.start();
  if (run.check(remove_tree(far, "/tree", {}, run.wait)) && run.direct.exists("/tree").has_value())
    run.fail("the tree still exists");
  run.finish(run.size);
}

/// Counts the first load, or the recovery from a lost connection during which nothing has changed.
template <bool Reconnects>
void cached_tree(crowd& run) {
  plant_tree(run);
  tree_cache cache(run.connect(), {.path = "/tree", .max_nodes = static_cast<std::size_t>(run.size)});
  run.start();
  if (run.check(cache.start(run.wait)) && Reconnects) {
    std::atomic<bool> was_suspended = false;
    const auto observing = cache.observe([&](const tree_snapshot& now) {
      if (now.state != freshness::fresh) was_suspended = true;
    });
    run.start();
    run.tell("cut");
    run.until([&] { return was_suspended && cache.snapshot()->state == freshness::fresh; });
    run.finish(run.size);
  }
  run.finish(run.size);
}

/// One client starts `size` objects from `make(client, path)`, each on a znode of its own.
template <typename Make>
void single_znodes(crowd& run, Make make) {
  auto& far = run.connect();
  (void)run.direct.create("/values").value();
  run.fill("/values/n", run.size);
  std::deque<decltype(make(far, ""))> caches;
  const auto listed = run.direct.children("/values").value();
  for (const auto& name : listed.names) caches.push_back(make(far, "/values/" + name));
  run.start();
  run.launch(
      1, [&](int i) { return caches[static_cast<std::size_t>(i)].start(); },
      [&](int i, auto done) { caches[static_cast<std::size_t>(i)].async_start(std::move(done)); });
  run.join();
  run.finish(run.size);
}

void node_caches(crowd& run) {
  single_znodes(run, [](client& far, const std::string& path) { return node_cache(far, {.path = path}); });
}

void config_values(crowd& run) {
  single_znodes(run, [](client& far, const std::string& path) {
    return config_value<std::string>(
        far, {.path = path, .parse = [](const std::string& data) { return result<std::string>(data); }});
  });
}

}  // namespace

workloads tree_workloads() {
  return {{"tree", only_tree},
          {"read-tree", tree_read},
          {"remove-tree", tree_removal},
          {"tree-cache", cached_tree<false>},
          {"cache-reconnect", cached_tree<true>},
          {"node-caches", node_caches},
          {"config-values", config_values}};
}

}  // namespace zkr::bench
