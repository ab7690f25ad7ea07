#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include "zkrecipes/unique_function.hpp"

namespace zkr::detail {

/// Counts the writes that recipes have accepted from the application and have not stored yet, so that a closing client can
/// wait for them. All members are thread-safe.
class accepted_work {
 public:
  using ticket = std::uint64_t;

  /// @param hurry If it is not empty, await() calls it, because the work does not end by itself.
  [[nodiscard]] ticket add(unique_function<void()> hurry);
  void remove(ticket which);
  [[nodiscard]] bool empty() const;
  /// Calls `then` as soon as no work is left, which may be inside this call. Call the function only once.
  void await(unique_function<void()> then);

 private:
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::size_t count_ = 0;
  ticket last_ = 0;
  std::map<ticket, unique_function<void()>> hurries_;
  unique_function<void()> then_;
};

}  // namespace zkr::detail
