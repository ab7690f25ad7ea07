#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "recipes/common/work_loop.hpp"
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
  partition_threads(operations client, work_function<partition>& work) : client_(std::move(client)), work_(work) {}

  void start(partition given);

 private:
  void work_on(partition given);
  /// Waits until no other thread works on the partition. Returns false if the partition is at risk first.
  [[nodiscard]] bool take_turn(const partition& given);

  const operations client_;
  work_function<partition>& work_;
  std::mutex mutex_;
  std::condition_variable_any call_ended_;
  std::set<int> in_work_;                                   // guarded by mutex_
  std::deque<std::list<std::jthread>::iterator> finished_;  // guarded by mutex_
  std::list<std::jthread> threads_;                         // last, because the threads use the other members
};

}  // namespace zkr::recipes::partitions
