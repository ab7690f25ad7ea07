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

// What waits for so long while nothing is begun is kept by code that blocks, or computes for long: another thread is worth it.
constexpr auto patience = 5ms;
constexpr auto longest_rest = 200ms;  // of a thread that is not the last
constexpr int least_looks = 4;
constexpr int most_looks = 50;  // about what going to sleep and being woken would cost

}  // namespace

class dispatch_threads::crew : public std::enable_shared_from_this<crew> {
 public:
  crew(scheduler& clock, std::string_view name, void (*begin)()) : clock_(clock), name_(name), begin_(begin) {}

  void execute(unique_function<void()> work) {
    if (process_number() != process_) return;  // nobody is there to run it
    bool look = false;
    std::shared_ptr<std::condition_variable> called;  // keeps the crew: the work may end it before it is told
    {
      const std::scoped_lock lock(mutex_);
      waiting_.push(std::move(work));
      any_.store(true, std::memory_order_relaxed);
      if (!resting_.empty()) {
        // Who rested last: so it is the same thread as long as one is enough, and the others end.
        resting_.back()->called = true;
        called = {shared_from_this(), &resting_.back()->changed};
        resting_.pop_back();
      } else if (!std::exchange(watched_, true)) {
        begun_before_ = begun_;
        look = true;
      }
    }
    if (called) called->notify_one();  // without the mutex, which is the first thing that it wants
    if (look) look_later();
  }

  void add_thread() {
    const std::scoped_lock lock(mutex_);
    if (ending_) return;
    auto place = std::find_if(members_.begin(), members_.end(), [](const member& one) { return !one.there; });
    if (place == members_.end()) place = members_.emplace(members_.end());
    if (place->thread.joinable()) place->thread.join();  // it has left, and locks nothing any more
    place->thread = start_thread(name_, [this, self = &*place] { run(*self); });
    place->there = true;
    ++count_;
  }

  void end() {
    {
      const std::scoped_lock lock(mutex_);
      ending_ = true;
      for (member* const one : resting_) one->changed.notify_one();
    }
    // Nobody comes in any more, so that the list stays as it is.
    for (auto& one : members_) {
      if (one.thread.joinable()) one.thread.join();
    }
  }

  [[nodiscard]] std::size_t count() const {
    const std::scoped_lock lock(mutex_);
    return count_;
  }
  [[nodiscard]] static const crew*& of_this_thread() noexcept {
    thread_local const crew* mine = nullptr;
    return mine;
  }

 private:
  /// First in, first out, in one piece of memory that is used again.
  class work_queue {
   public:
    void push(unique_function<void()> work) { all_.push_back(std::move(work)); }
    unique_function<void()> pop() {
      auto first = std::move(all_[next_++]);
      if (next_ == all_.size()) {
        all_.clear();
        next_ = 0;
        if (all_.capacity() > most_room_kept) std::vector<unique_function<void()>>().swap(all_);
      } else if (next_ >= most_room_kept &&
                 2 * next_ >= all_.size()) {  // it is never empty: move what is left to its start
        all_.erase(all_.begin(), all_.begin() + static_cast<std::ptrdiff_t>(std::exchange(next_, 0)));
      }
      return first;
    }
    [[nodiscard]] std::size_t size() const noexcept { return all_.size() - next_; }

   private:
    static constexpr std::size_t most_room_kept = 1024;  // pieces of work; more is given back after a flood
    std::vector<unique_function<void()>> all_;
    std::size_t next_ = 0;
  };

  struct member {
    std::condition_variable changed;
    std::thread thread;
    bool called = false;  // by whoever has taken it out of resting_
    bool there = false;
  };

  void run(member& self) {
    of_this_thread() = this;
    begin_();
    int looks = least_looks;
    for (;;) {
      look_for_work(looks);
      unique_function<void()> work;
      {
        std::unique_lock lock(mutex_);
        while (waiting_.size() == 0) {
          if (ending_) return;
          if (!rest(self, lock)) return leave(self, lock);
        }
        work = waiting_.pop();
        ++begun_;
        if (waiting_.size() == 0) any_.store(false, std::memory_order_relaxed);
      }
      work();
    }
  }

  /// Looks for more work a little before it sleeps: as long as that was worth it the last times.
  void look_for_work(int& looks) const {
    for (int i = 0; i < looks; ++i) {
      if (any_.load(std::memory_order_relaxed)) {
        looks = std::min(2 * looks, most_looks);
        return;
      }
      relax();
    }
    looks = std::max(looks / 2, least_looks);
  }

  /// @return false: another rests too, and this one was not needed.
  bool rest(member& self, std::unique_lock<std::mutex>& lock) {
    const bool alone = resting_.empty();
    self.called = false;
    resting_.push_back(&self);
    const auto wanted = [&] { return self.called || ending_; };
    if (alone) {
      self.changed.wait(lock, wanted);
      return true;
    }
    if (self.changed.wait_for(lock, longest_rest, wanted)) return true;
    std::erase(resting_, &self);
    return false;
  }

  /// The last thing that a thread does here. Its stack is freed by the next one that leaves, or comes.
  void leave(member& self, std::unique_lock<std::mutex>& lock) {
    std::vector<std::thread> left;
    for (auto& one : members_) {
      if (!one.there && one.thread.joinable()) left.push_back(std::move(one.thread));
    }
    self.there = false;
    --count_;
    lock.unlock();
    for (auto& one : left) one.join();
  }

  void look_later() {
    clock_.schedule(deadline_after(clock_.now(), patience), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->look_after();
    });
  }

  /// On the clock's thread: whether anything was begun since the last look.
  void look_after() {
    std::size_t wanted = 0;
    {
      const std::scoped_lock lock(mutex_);
      if (waiting_.size() == 0 || ending_) {
        watched_ = false;
        return;
      }
      // Twice as many each time, at most: where it is the machine that is slow, more threads are no help.
      if (std::exchange(begun_before_, begun_) == begun_) wanted = std::min(waiting_.size(), count_);
    }
    try {
      for (std::size_t i = 0; i < wanted; ++i) add_thread();
    } catch (const std::system_error&) {  // there can be no more now: the next look tries again
    }
    look_later();
  }

  const unsigned process_ = process_number();
  scheduler& clock_;
  const std::string name_;
  void (*const begin_)();
  std::atomic<bool> any_ = false;  // a hint: something waits
  mutable std::mutex mutex_;
  // All guarded by mutex_.
  work_queue waiting_;
  std::uint64_t begun_ = 0;
  std::uint64_t begun_before_ = 0;  // at the last look
  bool watched_ = false;            // a look is due
  bool ending_ = false;
  std::list<member> members_;  // places: a thread that ends leaves its own to a later one
  std::vector<member*> resting_;
  std::size_t count_ = 0;  // of those that are there
};

dispatch_threads::dispatch_threads(scheduler& clock, std::string_view thread_name, void (*begin)())
    : crew_(std::make_shared<crew>(clock, thread_name, begin)) {
  crew_->add_thread();
}

dispatch_threads::~dispatch_threads() { end(); }

void dispatch_threads::end() { crew_->end(); }

void dispatch_threads::execute(unique_function<void()> work) { crew_->execute(std::move(work)); }

bool dispatch_threads::on_thread() const noexcept { return crew::of_this_thread() == crew_.get(); }

std::size_t dispatch_threads::count() const { return crew_->count(); }

}  // namespace zkr::detail
