#pragma once

#include <memory>
#include <utility>
#include <vector>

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
  void add(std::weak_ptr<pending_wait> one) {
    if (all_.size() == all_.capacity()) {
      std::erase_if(all_, [](const auto& known) { return known.expired(); });
      all_.reserve(2 * all_.size());
    }
    all_.push_back(std::move(one));
  }
  [[nodiscard]] bool empty() const noexcept { return all_.empty(); }
  /// The destructors of the handlers may add further waits.
  void drop_handlers() noexcept {
    for (const auto& known : std::exchange(all_, {})) {
      if (const auto one = known.lock()) one->drop_handler();
    }
  }

 private:
  std::vector<std::weak_ptr<pending_wait>> all_;
};

}  // namespace zkr::detail
