#include "ensemble/host_lookup.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "transport/resolver.hpp"

namespace zkr::testing {
namespace {

host_addresses addresses_of_host(const std::string& host) {
  auto found = transport::look_up(host);
  if (found) return {*std::move(found)};
  return {{}, found.error().detail().substr(host.size() + 2)};  // without "HOST: "
}

}  // namespace

struct host_lookup::shared {
  std::mutex mutex;
  std::condition_variable finished;
  std::optional<host_addresses> found;  // guarded by mutex
};

host_lookup::host_lookup(const std::string& host) : state_(std::make_shared<shared>()) {
  if (!transport::needs_lookup({host})) {
    state_->found = addresses_of_host(host);
    return;
  }
  std::thread([state = state_, host] {
    auto found = addresses_of_host(host);
    const std::scoped_lock lock(state->mutex);
    state->found = std::move(found);
    state->finished.notify_all();
  }).detach();
}

std::optional<host_addresses> host_lookup::peek() const {
  const std::scoped_lock lock(state_->mutex);
  return state_->found;
}

host_addresses host_lookup::get(time_point until) const {
  std::unique_lock lock(state_->mutex);
  const auto left = std::clamp(until - boot_clock::now(), duration::zero(), duration(std::chrono::hours(1)));
  state_->finished.wait_for(lock, left, [this] { return state_->found.has_value(); });
  return state_->found.value_or(host_addresses{{}, "timed out while resolving the host name"});
}

}  // namespace zkr::testing
