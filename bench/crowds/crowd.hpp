#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "zkrecipes/client.hpp"

namespace zkr::bench {

using namespace std::chrono_literals;

/// The data of a task or a znode.
inline const std::string payload(100, 'x');

/// One run of a workload. The process exits in finish(), so threads and handlers may use the workload's variables.
class crowd {
 public:
  /// `form` is `clients`, for threads with a session each. The callers of `threads`, `callbacks` and `coroutines` share
  /// one object.
  crowd(int count, std::string form, const std::string& server, std::string proxy, time_limit call_timeout);

  const int size;
  const call_options wait;  ///< For the calls that could reach their default timeout on a busy machine.
  client direct;            ///< It bypasses the proxy, so its requests are not counted.

  /// Returns a new session behind the proxy.
  client& connect() { return *connect(1).front(); }
  std::vector<client*> connect(int count);

  /// Returns a function that maps each of the `size` callers to its object.
  template <typename Recipe, typename Options>
  auto objects(const Options& options) {
    const auto all = std::make_shared<std::deque<Recipe>>();
    for (auto* one : connect(form_ == "clients" ? size : 1)) all->emplace_back(*one, options);
    return [all](int caller) -> Recipe& { return (*all)[static_cast<std::size_t>(caller) % all->size()]; };
  }

  /// Starts `size` callers, each of which calls `blocking(caller)` or `async(caller, handler)` `repeats` times.
  template <typename Blocking, typename Async>
  void launch(int repeats, Blocking blocking, Async async) {
    launch_steps(
        repeats, [this, blocking](int caller) { record(blocking(caller)); },
        [this, async](int caller, unique_function<void()> next) {
          async(caller, [this, next = std::move(next)](auto outcome) mutable {
            this->record(std::move(outcome));
            next();
          });
        });
  }
  /// Starts `size` threads, which begin at the same time.
  void launch_threads(std::function<void(int)> work);
  /// Waits until all callers have finished.
  void join();
  /// From now on, keeps the locks and registrations that launch() obtains. By default they are released at once.
  void keep_results() { keeps_ = true; }
  [[nodiscard]] bool blocks() const { return form_ == "clients" || form_ == "threads"; }

  /// Counts a failed call. Returns whether the call has succeeded.
  template <typename T>
  bool check(const result<T>& outcome) {
    if (!outcome.has_value()) fail(outcome.error().message());
    return outcome.has_value();
  }
  template <typename T>
  void record(result<T> outcome) {
    if (!check(outcome) || !keeps_) return;
    const std::scoped_lock lock(mutex_);
    kept_.push_back(std::make_shared<result<T>>(std::move(outcome)));
  }
  void fail(const std::string& why);
  [[nodiscard]] bool has_failed() const { return failures_ > 0; }

  /// Polls `condition`. If it stays false for too long, ends the run with a failure.
  void until(const std::function<bool()>& condition);
  void until_children(const std::string& path, int count);
  /// Creates `count` sequential znodes without being counted.
  void fill(const std::string& prefix, int count);

  /// Sends a line to bench/crowd, and waits for its reply.
  static void tell(const std::string& line);
  /// Waits until the proxy sees no traffic.
  static void settle() { tell("settle"); }
  /// Settles, and starts counting.
  void start();
  /// Reports that `units` of work are done, and exits.
  [[noreturn]] void finish(int units, std::chrono::duration<double> slowest_call = {});

 private:
  using async_step = std::function<void(int, unique_function<void()>)>;

  void launch_steps(int repeats, const std::function<void(int)>& blocking, const async_step& async);
  void call_back(const async_step& async, int caller, int repeats);

  std::string form_;
  std::string proxy_;
  std::deque<client> clients_;
  std::atomic<int> running_ = 0;
  std::atomic<int> failures_ = 0;
  std::atomic<bool> keeps_ = false;
  std::mutex mutex_;  // It guards the members below.
  std::string first_failure_;
  std::vector<std::shared_ptr<void>> kept_;
};

using workloads = std::map<std::string, void (*)(crowd&)>;

workloads group_workloads();
workloads lock_workloads();
workloads queue_workloads();
workloads tree_workloads();
workloads value_workloads();

}  // namespace zkr::bench
