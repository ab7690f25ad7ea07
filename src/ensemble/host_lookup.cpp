#include "ensemble/host_lookup.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

namespace zkr::testing {
namespace {

host_addresses addresses_of_host(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* first = nullptr;
  int failure = ::getaddrinfo(host.c_str(), nullptr, &hints, &first);
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(first, ::freeaddrinfo);
  host_addresses found;
  for (const addrinfo* one = first; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> numeric{};
    failure = ::getnameinfo(one->ai_addr, one->ai_addrlen, numeric.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST);
    if (failure == 0) found.addresses.emplace_back(numeric.data());
  }
  if (found.addresses.empty()) found.problem = ::gai_strerror(failure);
  return found;
}

}  // namespace

struct host_lookup::shared {
  std::mutex mutex;
  std::condition_variable finished;
  std::optional<host_addresses> found;  // guarded by mutex
};

host_lookup::host_lookup(const std::string& host) : state_(std::make_shared<shared>()) {
  // A name never reaches the resolver on this thread, because a preloaded resolver may ignore AI_NUMERICHOST.
  if (in6_addr parsed{};
      ::inet_pton(AF_INET, host.c_str(), &parsed) == 1 || ::inet_pton(AF_INET6, host.c_str(), &parsed) == 1) {
    state_->found = addresses_of_host(host, AI_NUMERICHOST);
    return;
  }
  std::thread([state = state_, host] {
    auto found = addresses_of_host(host, 0);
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
