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
  /// Ends the wait with `closed`, unless it has ended.
  virtual void end_with_client() = 0;
};

/// Ends the remaining waits of a client in its destructor. The dispatcher and its strands share this object, so that happens when
/// the client is destroyed and the application's executors have run or dropped its last tasks. No timeout fires after that.
struct last_waits {
  ~last_waits() {
    for (const auto& known : all) {
      if (const auto one = known.lock()) one->end_with_client();
    }
  }
  weak_list<pending_wait> all;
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
