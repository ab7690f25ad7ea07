#include "client/watch/watch_budget.hpp"

#include <algorithm>

namespace zkr::detail {

result<void> watch_budget::take(const std::string& path, std::weak_ptr<subscriber> who) {
  const std::scoped_lock lock(mutex_);
  const auto all = taken_ + path.size() + overhead_;
  if (closed_) return {};  // The subscriber learns of the close from the client.
  if (all > most_) {
    std::erase_if(waiting_, [](const waiting& one) { return one.who.expired(); });
    waiting_.push_back({std::move(who), path});
    return error(errc::overloaded, "watch", path,
                 "max_watch_bytes: the watched paths would take " + std::to_string(all) + " bytes, but the limit is " +
                     std::to_string(most_));
  }
  taken_ = all;
  return {};
}

void watch_budget::give_back(const std::string& path) {
  std::vector<std::shared_ptr<subscriber>> successors;
  {
    const std::scoped_lock lock(mutex_);
    if (closed_) return;
    taken_ -= path.size() + overhead_;
    std::erase_if(waiting_, [&](const waiting& one) {
      auto who = one.who.lock();
      if (!who) return true;
      const auto all = taken_ + one.path.size() + overhead_;
      if (all > most_) return false;
      taken_ = all;
      successors.push_back(std::move(who));
      return true;
    });
  }
  for (const auto& one : successors) one->on_room(true);
}

void watch_budget::close() noexcept {
  std::vector<waiting> in_vain;
  {
    const std::scoped_lock lock(mutex_);
    closed_ = true;
    in_vain.swap(waiting_);
  }
  for (const auto& one : in_vain) {
    if (const auto who = one.who.lock()) who->on_room(false);
  }
}

}  // namespace zkr::detail
