#include "zkrecipes/recipes/service_provider.hpp"

#include <utility>

#include "recipes/service_discovery/service_watch.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr {

service_view::service_view(std::shared_ptr<recipes::service_watch> watch) noexcept : watch_(std::move(watch)) {}

service_list service_view::instances() const { return watch_ ? *watch_->now() : service_list(); }

service_provider::service_provider(std::shared_ptr<recipes::provider_state> state) noexcept
    : state_(std::move(state)) {}

std::optional<discovered_instance> service_provider::pick() {
  if (!state_) return std::nullopt;
  const auto all = state_->watch.now();
  const auto now = recipes::clock_now(state_->client);
  const auto random = recipes::random_number(state_->client);
  const auto* chosen = state_->with_chooser([&](auto& chooser) { return chooser.choose(all->instances, now, random); });
  return chosen != nullptr ? std::optional(*chosen) : std::nullopt;
}

void service_provider::note_failure(const discovered_instance& of) {
  if (!state_) return;
  const auto now = recipes::clock_now(state_->client);
  state_->with_chooser([&](auto& chooser) { chooser.failed(of, now); });
}

service_list service_provider::instances() const { return state_ ? *state_->watch.now() : service_list(); }

}  // namespace zkr
