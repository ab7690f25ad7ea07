#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "zkrecipes/result.hpp"

namespace zkr::detail {

/// Limits the total size of the paths that a client's subscriptions watch (`max_watch_bytes`). A subscription that does
/// not fit waits for others to end.
///
/// @par Threads  The class is thread-safe.
class watch_budget {
 public:
  /// The size of a path's length field in the requests that set the watches again.
  static constexpr std::size_t overhead_bytes = 4;

  /// A subscription that waits for space in the budget.
  class subscriber {
   public:
    virtual ~subscriber() = default;
    /// Called at most once, without a lock. `there_is` is true if the space has been reserved, and false if the client
    /// is closed.
    virtual void on_room(bool there_is) = 0;
  };

  /// @param overhead  for each path: `overhead_bytes`, and the chroot's length.
  watch_budget(std::size_t most_bytes, std::size_t overhead) : most_(most_bytes), overhead_(overhead) {}

  /// Reserves space for a path. If there is none, the call fails and `who` is queued. Queued subscribers get space in
  /// FIFO order, skipping those that do not fit.
  ///
  /// @par Errors  overloaded.
  result<void> take(const std::string& path, std::weak_ptr<subscriber> who);
  void give_back(const std::string& path);
  /// Tells all queued subscribers that the client is closed.
  void close() noexcept;

 private:
  struct waiting {
    std::weak_ptr<subscriber> who;
    std::string path;
  };

  const std::size_t most_;
  const std::size_t overhead_;
  std::mutex mutex_;
  // Guarded by mutex_:
  std::vector<waiting> waiting_;
  std::size_t taken_ = 0;
  bool closed_ = false;
};

}  // namespace zkr::detail
