#include "client/core/accepted_work.hpp"

#include <utility>

namespace zkr::detail {

accepted_work::ticket accepted_work::add(unique_function<void()> hurry) {
  const std::scoped_lock lock(mutex_);
  ++count_;
  ++last_;
  if (hurry) hurries_.emplace(last_, std::move(hurry));
  return last_;
}

void accepted_work::remove(ticket which) {
  std::unique_lock lock(mutex_);
  const auto hurry = hurries_.extract(which);
  auto then = --count_ == 0 ? std::exchange(then_, nullptr) : nullptr;
  lock.unlock();
  if (then) then();
}

bool accepted_work::empty() const {
  const std::scoped_lock lock(mutex_);
  return count_ == 0;
}

void accepted_work::await(unique_function<void()> then) {
  const auto own = add({});
  std::unique_lock lock(mutex_);
  then_ = std::move(then);
  auto hurries = std::exchange(hurries_, {});
  lock.unlock();
  for (auto& entry : hurries) entry.second();
  remove(own);
}

}  // namespace zkr::detail
