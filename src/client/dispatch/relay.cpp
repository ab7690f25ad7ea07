#include "client/dispatch/relay.hpp"

#include <utility>

namespace zkr::detail {

/// Runs the relay's task, or drops it if the application's executor drops this object.
class relay::pickup {
 public:
  explicit pickup(std::shared_ptr<relay> of) noexcept : of_(std::move(of)) {}
  pickup(pickup&&) noexcept = default;
  pickup& operator=(pickup&&) = delete;
  ~pickup() {
    if (of_) (void)of_->pick_up();
  }
  void operator()() { std::exchange(of_, nullptr)->pick_up()(); }

 private:
  std::shared_ptr<relay> of_;
};

void relay::execute(unique_function<void()> work) {
  {
    const std::scoped_lock lock(mutex_);
    work_ = std::move(work);
    if (posted_at_) return;
    posted_at_ = boot_clock::now();
  }
  to_->run(pickup(shared_from_this()));
}

unique_function<void()> relay::pick_up() {
  const std::scoped_lock lock(mutex_);
  posted_at_.reset();
  return std::exchange(work_, nullptr);
}

void relay::run_if_overdue() {
  constexpr auto longest_delay = std::chrono::milliseconds(20);
  std::unique_lock lock(mutex_);
  if (!posted_at_ || boot_clock::now() - *posted_at_ < longest_delay) return;
  auto work = std::exchange(work_, nullptr);
  lock.unlock();
  work();
}

}  // namespace zkr::detail
