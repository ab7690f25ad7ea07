#pragma once

#include <utility>
#include <vector>

#include "zkrecipes/unique_function.hpp"

namespace zkr::detail {

/// Lives while this thread runs many handlers in a row. What each of them would do, a system call say, can be done once at its
/// end. A handler may block, so the end may be far: who leaves something for it sets a timer, too.
class batch {
 public:
  batch() noexcept : outer_(std::exchange(innermost(), this)) {}
  ~batch() {
    innermost() = outer_;
    for (auto& work : at_end_) work();
  }
  batch(const batch&) = delete;
  batch& operator=(const batch&) = delete;

  /// Of this thread; null where it has none.
  [[nodiscard]] static batch* here() noexcept { return innermost(); }
  void at_end(unique_function<void()> work) { at_end_.push_back(std::move(work)); }

 private:
  static batch*& innermost() noexcept {
    thread_local batch* mine = nullptr;
    return mine;
  }

  batch* const outer_;
  std::vector<unique_function<void()>> at_end_;
};

}  // namespace zkr::detail
