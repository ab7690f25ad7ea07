#include "recipes/partition_group/partition_threads.hpp"

#include <system_error>
#include <utility>

#include "recipes/common/work_loop.hpp"
#include "zkrecipes/timer.hpp"

namespace zkr::recipes::partitions {

void partition_inbox::add(partition given) {
  const std::scoped_lock lock(mutex_);
  if (!closed_) waiting_.push_back(std::move(given));
  changed_.notify_one();
}

void partition_inbox::close(const error& why) {
  std::deque<partition> unused;  // released without the lock
  const std::scoped_lock lock(mutex_);
  if (!closed_) closed_ = why;
  unused.swap(waiting_);
  changed_.notify_one();
}

result<partition> partition_inbox::take() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return closed_ || !waiting_.empty(); });
  if (closed_) return *closed_;
  auto first = std::move(waiting_.front());
  waiting_.pop_front();
  return first;
}

void partition_threads::start(partition given) {
  std::unique_lock lock(mutex_);
  const auto finished = std::exchange(finished_, {});
  lock.unlock();
  for (const auto& one : finished) threads_.erase(one);

  const auto path = given.path();
  const auto own = threads_.emplace(threads_.end());
  try {
    *own = std::jthread([this, own, given = std::move(given)]() mutable {
      work_on(std::move(given));
      const std::scoped_lock held(mutex_);
      finished_.push_back(own);
    });
  } catch (const std::system_error& problem) {
    threads_.erase(own);
    report_problem(client_,
                   error(errc::overloaded, "run", path, std::string("cannot start a thread: ") + problem.what()));
  }
}

bool partition_threads::take_turn(const partition& given) {
  std::unique_lock lock(mutex_);
  const auto enter = [&] { return in_work_.insert(given.number()).second; };
  if (enter()) return true;
  lock.unlock();
  report_problem(
      client_, error(errc::overloaded, "run", given.path(),
                     "the member has this partition again, and waits for the earlier call of its function to return"));
  const auto at_risk = given.at_risk();
  lock.lock();
  return call_ended_.wait(lock, at_risk, enter);
}

/// A released partition comes back after 100 ms, which is too soon for a function that keeps failing.
void partition_threads::work_on(partition given) {
  if (!take_turn(given)) return;
  const int number = given.number();  // the function may move the partition away
  const bool has_failed = call_work(client_, work_, given).said == work_outcome::failed;
  {
    const std::scoped_lock lock(mutex_);
    in_work_.erase(number);
  }
  call_ended_.notify_all();
  if (!has_failed || !given.held()) return;
  (void)timer(client_).wait_for(std::chrono::seconds(1), {.stop = given.at_risk()});
}

}  // namespace zkr::recipes::partitions
