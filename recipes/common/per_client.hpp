#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "core/per_process.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::recipes {

/// Tells clients apart: copies of one client's operations have one identity.
class client_identity : private operations {
 public:
  explicit client_identity(const operations& client) : operations(client) {}
  [[nodiscard]] const void* get() const noexcept { return core_.get(); }
};

/// The T that all machines of one client share, whichever objects they belong to. It lives as long as one of them has it.
template <typename T>
[[nodiscard]] std::shared_ptr<T> per_client(const operations& client) {
  struct registry {
    std::mutex mutex;
    std::map<const void*, std::weak_ptr<T>> all;  // guarded by mutex
  };
  static zkr::detail::per_process<registry> here;
  auto& [mutex, all] = here.get();
  const std::scoped_lock lock(mutex);
  const auto* const which = client_identity(client).get();
  if (const auto known = all.find(which); known != all.end()) {
    if (auto shared = known->second.lock()) return shared;
  }
  std::erase_if(all, [](const auto& one) { return one.second.expired(); });
  auto fresh = std::make_shared<T>();
  all[which] = fresh;
  return fresh;
}

}  // namespace zkr::recipes
