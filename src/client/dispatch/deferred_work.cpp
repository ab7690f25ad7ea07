#include "client/dispatch/deferred_work.hpp"

#include <utility>

#include "core/per_process.hpp"

namespace zkr::detail {
namespace {

// The destructor of deferred_work runs at most this many tasks, and posts the rest to the scheduler to limit the delay.
constexpr std::size_t most_pieces = 16;

}  // namespace

deferred_work*& deferred_work::of_this_thread() noexcept {
  thread_local per_thread<deferred_work*> outermost;
  return outermost.get();
}

deferred_work::deferred_work() noexcept : outer_(of_this_thread() == nullptr) {
  if (outer_) of_this_thread() = this;
}

deferred_work::~deferred_work() {
  // Only the outermost scope runs the work. In a forked child, of_this_thread() is reset, so the parent's work is skipped.
  if (!outer_ || of_this_thread() != this) return;
  for (std::size_t i = 0; i < all_.size() && i < most_pieces; ++i) std::exchange(all_[i].work, nullptr)();
  of_this_thread() = nullptr;
  for (std::size_t i = most_pieces; i < all_.size(); ++i) all_[i].threads->clock().post(std::move(all_[i].work));
}

void inner_executor::execute(unique_function<void()> work) {
  auto* const here = deferred_work::of_this_thread();
  // A simulated runtime decides the order of all tasks itself.
  if (here == nullptr || !threads_->may_block()) return threads_->clock().post(std::move(work));
  if (here->all_.empty()) here->all_.reserve(4);
  here->all_.push_back({threads_, std::move(work)});
}

}  // namespace zkr::detail
