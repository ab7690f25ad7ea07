#pragma once

#include <utility>
#include <vector>

#include "zkrecipes/unique_function.hpp"

namespace zkr::detail {

/// Marks a scope in which this thread runs many handlers in a row. Work that each handler would repeat, such as a
/// system call, can be done once at the end of the scope. A handler may block and delay that end, so code that defers
/// work must also set a timer.
class batch {
 public:
  batch() noexcept : outer_(std::exchange(innermost(), this)) {}
  ~batch() {
    innermost() = outer_;
    for (auto& work : at_end_) work();
  }
  batch(const batch&) = delete;
  batch& operator=(const batch&) = delete;

  /// The innermost batch of this thread, or null.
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
