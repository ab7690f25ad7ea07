#include "core/dispatch_threads.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <list>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "core/spinning_mutex.hpp"
#include "core/thread.hpp"

namespace zkr::detail {
namespace {

using namespace std::chrono_literals;

// Start another thread if work is queued and no task has started for this long. The running tasks are then blocking or
// computing for a long time.
constexpr auto stall_timeout = 5ms;
constexpr auto idle_timeout = 200ms;  // the idle time after which an extra thread exits
constexpr int min_spins = 4;
constexpr int max_spins = 50;  // spins that cost about as much as sleeping and being woken

}  // namespace

class dispatch_threads::pool : public std::enable_shared_from_this<pool> {
 public:
  pool(scheduler& clock, std::string_view name, void (*begin)()) : clock_(clock), name_(name), begin_(begin) {}

  void execute(unique_function<void()> work) {
    if (process_number() != process_) return;  // a forked child has no threads to run it
    bool needs_check = false;
    // `called` also owns the pool. Another thread may run `work`, and so destroy the pool, before notify_one() is called.
    std::shared_ptr<std::condition_variable> called;
    {
      const std::scoped_lock lock(mutex_);
      waiting_.push(std::move(work));
      any_.store(true, std::memory_order_relaxed);
      if (!idle_.empty()) {
        // Wake the thread that became idle last. One thread then does all the work if it can, and the others exit.
        idle_.back()->called = true;
        called = {shared_from_this(), &idle_.back()->changed};
        idle_.pop_back();
      } else if (!std::exchange(watched_, true)) {
        begun_before_ = begun_;
        needs_check = true;
      }
    }
    if (called) called->notify_one();  // outside the mutex, which the woken thread needs first
    if (needs_check) schedule_stall_check();
  }

  void add_thread() {
    const std::scoped_lock lock(mutex_);
    if (ending_) return;
    auto place = std::find_if(workers_.begin(), workers_.end(), [](const worker& one) { return !one.is_running; });
    if (place == workers_.end()) place = workers_.emplace(workers_.end());
    if (place->thread.joinable()) place->thread.join();  // it has exited, and takes no more locks
    place->thread = start_thread(name_, [this, self = &*place] { run(*self); });
    place->is_running = true;
    ++count_;
  }

  void end() {
    {
      const std::scoped_lock lock(mutex_);
      ending_ = true;
      for (worker* const one : idle_) one->changed.notify_one();
    }
    // No threads are added any more, so the list can be read without the mutex.
    for (auto& one : workers_) {
      if (one.thread.joinable()) one.thread.join();
    }
  }

  [[nodiscard]] std::size_t count() const {
    const std::scoped_lock lock(mutex_);
    return count_;
  }
  [[nodiscard]] static const pool*& of_this_thread() noexcept {
    thread_local const pool* mine = nullptr;
    return mine;
  }

 private:
  /// A FIFO queue in one reused vector.
  class work_queue {
   public:
    void push(unique_function<void()> work) { all_.push_back(std::move(work)); }
    unique_function<void()> pop() {
      auto first = std::move(all_[next_++]);
      if (next_ == all_.size()) {
        all_.clear();
        next_ = 0;
        if (all_.capacity() > max_kept_capacity) std::vector<unique_function<void()>>().swap(all_);
      } else if (next_ >= max_kept_capacity && 2 * next_ >= all_.size()) {  // the queue never drains, so compact it
        all_.erase(all_.begin(), all_.begin() + static_cast<std::ptrdiff_t>(std::exchange(next_, 0)));
      }
      return first;
    }
    [[nodiscard]] std::size_t size() const noexcept { return all_.size() - next_; }

   private:
    static constexpr std::size_t max_kept_capacity = 1024;  // tasks; a larger capacity is freed after a burst
    std::vector<unique_function<void()>> all_;
    std::size_t next_ = 0;
  };

  struct worker {
    std::condition_variable changed;
    std::thread thread;
    bool called = false;  // set by the thread that removes it from idle_
    bool is_running = false;
  };

  void run(worker& self) {
    of_this_thread() = this;
    begin_();
    int spins = min_spins;
    for (;;) {
      spin_for_work(spins);
      unique_function<void()> work;
      {
        std::unique_lock lock(mutex_);
        while (waiting_.size() == 0) {
          if (ending_) return;
          if (!wait_for_work(self, lock)) return leave(self, lock);
        }
        work = waiting_.pop();
        ++begun_;
        if (waiting_.size() == 0) any_.store(false, std::memory_order_relaxed);
      }
      work();
    }
  }

  /// Spins briefly for more work before sleeping. The number of spins grows after a success, and shrinks
  /// after a failure.
  void spin_for_work(int& spins) const {
    for (int i = 0; i < spins; ++i) {
      if (any_.load(std::memory_order_relaxed)) {
        spins = std::min(2 * spins, max_spins);
        return;
      }
      relax();
    }
    spins = std::max(spins / 2, min_spins);
  }

  /// Sleeps until there is work. Returns false if the thread should exit, because it has been idle for `idle_timeout`. A
  /// thread that finds no other idle thread waits without a timeout.
  bool wait_for_work(worker& self, std::unique_lock<std::mutex>& lock) {
    const bool alone = idle_.empty();
    self.called = false;
    idle_.push_back(&self);
    const auto wanted = [&] { return self.called || ending_; };
    if (alone) {
      self.changed.wait(lock, wanted);
      return true;
    }
    if (self.changed.wait_for(lock, idle_timeout, wanted)) return true;
    std::erase(idle_, &self);
    return false;
  }

  /// Ends a worker, and joins the workers that have exited before it, which frees their stacks. This worker is in turn
  /// joined by the next worker that exits, or when its slot is reused.
  void leave(worker& self, std::unique_lock<std::mutex>& lock) {
    std::vector<std::thread> left;
    for (auto& one : workers_) {
      if (!one.is_running && one.thread.joinable()) left.push_back(std::move(one.thread));
    }
    self.is_running = false;
    --count_;
    lock.unlock();
    for (auto& one : left) one.join();
  }

  void schedule_stall_check() {
    clock_.schedule(deadline_after(clock_.now(), stall_timeout), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->check_for_stall();
    });
  }

  /// Runs on the clock's thread. Adds threads if no task has started since the last check.
  void check_for_stall() {
    std::size_t wanted = 0;
    {
      const std::scoped_lock lock(mutex_);
      if (waiting_.size() == 0 || ending_) {
        watched_ = false;
        return;
      }
      // At most double the number of threads, because more threads do not help if the machine itself is slow.
      if (std::exchange(begun_before_, begun_) == begun_) wanted = std::min(waiting_.size(), count_);
    }
    try {
      for (std::size_t i = 0; i < wanted; ++i) add_thread();
    } catch (const std::system_error&) {  // no thread can be created now; the next check retries
    }
    schedule_stall_check();
  }

  const unsigned process_ = process_number();
  scheduler& clock_;
  const std::string name_;
  void (*const begin_)();
  std::atomic<bool> any_ = false;  // a hint that work is queued
  mutable std::mutex mutex_;
  // All guarded by mutex_.
  work_queue waiting_;
  std::uint64_t begun_ = 0;
  std::uint64_t begun_before_ = 0;  // the value of begun_ at the last check
  bool watched_ = false;            // a check is scheduled
  bool ending_ = false;
  std::list<worker> workers_;  // slots, which later threads reuse
  std::vector<worker*> idle_;
  std::size_t count_ = 0;  // the number of live threads
};

dispatch_threads::dispatch_threads(scheduler& clock, std::string_view thread_name, void (*begin)())
    : pool_(std::make_shared<pool>(clock, thread_name, begin)) {
  pool_->add_thread();
}

dispatch_threads::~dispatch_threads() { end(); }

void dispatch_threads::end() { pool_->end(); }

void dispatch_threads::execute(unique_function<void()> work) { pool_->execute(std::move(work)); }

bool dispatch_threads::on_thread() const noexcept { return pool::of_this_thread() == pool_.get(); }

std::size_t dispatch_threads::count() const { return pool_->count(); }

}  // namespace zkr::detail
