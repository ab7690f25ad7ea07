#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace zkr::detail {

/// Refers to objects without owning them, in the order of their arrival. Expired pointers are removed whenever the list has
/// doubled in size. add() thus takes amortized constant time, and the memory stays proportional to the live objects. It is
/// not thread-safe.
template <typename T>
class weak_list {
 public:
  void add(std::weak_ptr<T> one) {
    if (all_.size() >= purge_at_) {
      std::erase_if(all_, [](const auto& known) { return known.expired(); });
      purge_at_ = 2 * all_.size();
    }
    all_.push_back(std::move(one));
  }
  [[nodiscard]] bool empty() const noexcept { return all_.empty(); }
  /// Some of the pointers may have expired.
  [[nodiscard]] auto begin() const noexcept { return all_.begin(); }
  [[nodiscard]] auto end() const noexcept { return all_.end(); }

 private:
  std::vector<std::weak_ptr<T>> all_;
  std::size_t purge_at_ = 0;
};

}  // namespace zkr::detail
