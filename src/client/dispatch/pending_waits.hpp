#pragma once

#include <memory>
#include <utility>

#include "core/weak_list.hpp"

namespace zkr::detail {

/// A call of a recipe that waits for its end. Its handler often owns the state that would end it, so only its end frees both.
class pending_wait {
 public:
  virtual ~pending_wait() = default;
  /// Destroys the handler without calling it.
  virtual void drop_handler() noexcept = 0;
};

/// The waits of a simulation's clients. A wait never ends if its process crashes or the simulation ends first, so the
/// simulation frees them with this list. It is not thread-safe.
class pending_waits {
 public:
  void add(std::weak_ptr<pending_wait> one) { all_.add(std::move(one)); }
  [[nodiscard]] bool empty() const noexcept { return all_.empty(); }
  /// The destructors of the handlers may add further waits.
  void drop_handlers() noexcept {
    for (const auto& known : std::exchange(all_, {})) {
      if (const auto one = known.lock()) one->drop_handler();
    }
  }

 private:
  weak_list<pending_wait> all_;
};

}  // namespace zkr::detail
