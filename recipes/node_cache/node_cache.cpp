#include "zkrecipes/recipes/node_cache.hpp"

#include "recipes/common/cache/cache_hub.hpp"

namespace zkr {
namespace {

node_snapshot as_node(const tree_snapshot& of) {
  return {.node = of.root ? of.root->node : nullptr, .state = of.state, .as_of = of.as_of, .problem = of.problem};
}

recipes::cache_settings settings_of(node_cache_options options) {
  return {.recipe = "node_cache", .path = std::move(options.path)};
}

}  // namespace

node_cache::node_cache(operations client, node_cache_options options)
    : hub_(std::make_unique<recipes::cache_handle>(std::move(client), settings_of(std::move(options)))) {}

node_cache::node_cache(node_cache&&) noexcept = default;
node_cache& node_cache::operator=(node_cache&&) noexcept = default;
node_cache::~node_cache() = default;

result<void> node_cache::start(call_options wait) {
  return recipes::start_cache(recipes::hub_of(hub_), std::move(wait));
}

void node_cache::async_start(handler<void> done, call_options wait) {
  recipes::async_start_cache(recipes::hub_of(hub_), std::move(done), std::move(wait));
}

node_snapshot node_cache::snapshot() const { return as_node(*recipes::hub_of(hub_)->snapshot()); }

result<void> node_cache::refresh(call_options wait) {
  return recipes::refresh_cache(recipes::hub_of(hub_), std::move(wait));
}

void node_cache::async_refresh(handler<void> done, call_options wait) {
  recipes::async_refresh_cache(recipes::hub_of(hub_), std::move(done), std::move(wait));
}

result<void> node_cache::wait_for(std::int64_t zxid, call_options wait) {
  return recipes::wait_for_cache(recipes::hub_of(hub_), zxid, std::move(wait));
}

void node_cache::async_wait_for(std::int64_t zxid, handler<void> done, call_options wait) {
  recipes::async_wait_for_cache(recipes::hub_of(hub_), zxid, std::move(done), std::move(wait));
}

subscription node_cache::observe(unique_function<void(const node_snapshot&)> handler) {
  return recipes::hub_of(hub_)->observe(
      [handler = std::move(handler)](const tree_snapshot& now) mutable { handler(as_node(now)); });
}

}  // namespace zkr
