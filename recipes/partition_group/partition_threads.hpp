#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <optional>
#include <thread>

#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::recipes::partitions {

/// Carries partitions from the library's threads to the thread that is in partition_group::run(). It is thread-safe.
class partition_inbox {
 public:
  /// Releases the partition if the inbox is closed.
  void add(partition given);
  /// Releases the waiting partitions. Only the first reason counts.
  void close(const error& why);
  /// Waits for a partition, or returns the reason for which the inbox was closed.
  [[nodiscard]] result<partition> take();

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<partition> waiting_;  // guarded by mutex_
  std::optional<error> closed_;    // guarded by mutex_
};

/// Calls a function on a thread for each partition. The destructor waits for the threads.
class partition_threads {
 public:
  partition_threads(operations client, const std::function<void(partition&)>& work)
      : client_(std::move(client)), work_(work) {}

  void start(partition given);

 private:
  void work_on(partition given) const;

  const operations client_;
  const std::function<void(partition&)>& work_;
  std::mutex mutex_;
  std::deque<std::list<std::jthread>::iterator> finished_;  // guarded by mutex_
  std::list<std::jthread> threads_;                         // last, because the threads use the other members
};

}  // namespace zkr::recipes::partitions
