#include "zkrecipes/recipes/tree_cache.hpp"

#include "recipes/common/cache/cache_hub.hpp"

namespace zkr {
namespace {

recipes::cache_settings settings_of(tree_cache_options options) {
  // A recursive watch would also report changes to the excluded znodes.
  const bool all = options.max_depth == tree_cache_options().max_depth && options.exclude.empty();
  return {.recipe = "tree_cache",
          .path = std::move(options.path),
          .max_depth = options.max_depth,
          .exclude = std::move(options.exclude),
          .max_nodes = options.max_nodes,
          .max_in_flight = options.max_in_flight,
          .watch = all ? recipes::cache_watch::whole_tree : recipes::cache_watch::one_shots};
}

std::optional<error> why_refuse(const tree_cache_options& options) {
  const auto wrong = [&](const char* what) { return error(errc::invalid_argument, "tree_cache", options.path, what); };
  if (options.max_nodes == 0) return wrong("max_nodes: must be at least 1");
  if (options.max_in_flight == 0) return wrong("max_in_flight: must be at least 1");
  for (const auto& one : options.exclude) {
    if (one.empty() || one == options.path)
      return wrong("exclude: each entry must be a znode name or a path below the cache's root");
  }
  return std::nullopt;
}

}  // namespace

tree_cache::tree_cache(operations client, tree_cache_options options) {
  auto invalid = why_refuse(options);
  hub_ =
      std::make_unique<recipes::cache_handle>(std::move(client), settings_of(std::move(options)), std::move(invalid));
}

tree_cache::tree_cache(tree_cache&&) noexcept = default;
tree_cache& tree_cache::operator=(tree_cache&&) noexcept = default;
tree_cache::~tree_cache() = default;

result<void> tree_cache::start(call_options wait) {
  return recipes::start_cache(recipes::hub_of(hub_), std::move(wait));
}

void tree_cache::async_start(handler<void> done, call_options wait) {
  recipes::async_start_cache(recipes::hub_of(hub_), std::move(done), std::move(wait));
}

snapshot_ptr<tree_snapshot> tree_cache::snapshot() const { return recipes::hub_of(hub_)->snapshot(); }

result<void> tree_cache::refresh(call_options wait) {
  return recipes::refresh_cache(recipes::hub_of(hub_), std::move(wait));
}

void tree_cache::async_refresh(handler<void> done, call_options wait) {
  recipes::async_refresh_cache(recipes::hub_of(hub_), std::move(done), std::move(wait));
}

result<void> tree_cache::wait_for(std::int64_t zxid, call_options wait) {
  return recipes::wait_for_cache(recipes::hub_of(hub_), zxid, std::move(wait));
}

void tree_cache::async_wait_for(std::int64_t zxid, handler<void> done, call_options wait) {
  recipes::async_wait_for_cache(recipes::hub_of(hub_), zxid, std::move(done), std::move(wait));
}

subscription tree_cache::observe(unique_function<void(const tree_snapshot&)> handler) {
  return recipes::hub_of(hub_)->observe(std::move(handler));
}

}  // namespace zkr
