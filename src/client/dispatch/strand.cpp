#include "client/dispatch/strand.hpp"

#include <exception>
#include <optional>
#include <thread>

#include "client/dispatch/call_context.hpp"
#include "core/batch.hpp"
#include "core/per_process.hpp"

namespace zkr::detail {

int& no_blocking::depth() noexcept {
  thread_local per_thread<int> depth;  // who was forked in a callback is not in one
  return depth.get();
}

bool strand::push(unique_function<void()> work) {
  const std::scoped_lock lock(mutex_);
  waiting_.push_back(std::move(work));
  ++pushed_;
  return !std::exchange(active_, true);
}

/// What the executor is given: it drains the strand, or tells it that it never will.
class strand::visit {
 public:
  explicit visit(std::shared_ptr<strand> of) noexcept : of_(std::move(of)) {}
  visit(visit&& other) noexcept = default;
  visit& operator=(visit&&) = delete;
  ~visit() {
    if (of_) of_->drop();
  }
  void operator()() { std::exchange(of_, nullptr)->drain(); }

 private:
  std::shared_ptr<strand> of_;
};

/// An entry in the stack of the strands whose work this thread is running.
struct strand::frame {
  explicit frame(const strand& running) noexcept : of(running), outer(std::exchange(innermost(), this)) {}
  frame(const frame&) = delete;
  frame& operator=(const frame&) = delete;
  ~frame() { innermost() = outer; }

  static const frame*& innermost() noexcept {
    thread_local per_thread<const frame*> top;
    return top.get();
  }

  const strand& of;
  const frame* const outer;
};

bool strand::runs_here() const noexcept {
  const auto* one = frame::innermost();
  while (one != nullptr && &one->of != this) one = one->outer;
  return one != nullptr;
}

const executor* strand::executor_here() noexcept {
  return frame::innermost() != nullptr ? frame::innermost()->of.where_.get() : nullptr;
}

std::uint64_t strand::pushed() {
  const std::scoped_lock lock(mutex_);
  return pushed_;
}

bool strand::await_idle(time_point deadline) {
  std::unique_lock lock(mutex_);
  return idle_.wait_for(lock, deadline - boot_clock::now(), [this] { return !active_; });
}

bool strand::detach(time_point deadline) {
  detached_ = true;
  while (kicking_ != 0) {
    if (boot_clock::now() >= deadline) return false;
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
  std::shared_ptr<void> released;
  const std::scoped_lock lock(mutex_);
  if (!active_) released.swap(needs_);
  return true;
}

bool strand::hand_to_executor() {
  ++kicking_;
  const bool attached = !detached_;
  if (attached) where_->execute(visit(shared_from_this()));
  --kicking_;
  return attached;
}

void strand::kick() {
  const auto self = shared_from_this();  // The work may destroy the caller's pointer.
  if (!hand_to_executor()) drain();
}

void strand::drop() {
  std::vector<unique_function<void()>> dropped;  // destroyed without the lock: it may push
  const std::scoped_lock lock(mutex_);
  dropped.swap(waiting_);
  active_ = false;
}

void strand::run_batch() {
  constexpr std::size_t few_handlers = 4;  // what these ask for goes at once
  {
    const std::scoped_lock lock(mutex_);
    running_.swap(waiting_);
  }
  {
    const no_blocking here;
    const frame running(*this);
    std::optional<batch> together;
    if (running_.size() > few_handlers) together.emplace();
    for (auto& work : running_) {
      try {
        work();
      } catch (const std::exception& thrown) {
        on_exception_(thrown.what());
      } catch (...) {
        on_exception_("an exception of an unknown type");
      }
      work = nullptr;
    }
  }
  running_.clear();
  if (running_.capacity() > most_room_kept) std::vector<unique_function<void()>>().swap(running_);
}

void strand::drain() {
  do {
    run_batch();
    std::shared_ptr<void> released;
    const std::scoped_lock lock(mutex_);
    if (waiting_.empty()) {
      active_ = false;
      if (detached_) released.swap(needs_);
      idle_.notify_all();
      return;
    }
  } while (!hand_to_executor());  // Other work on the executor comes in between.
}

}  // namespace zkr::detail
