#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "client/calls/effects.hpp"

namespace zkr::detail {

/// Receives every change of the session, in order, on the inner strand.
struct session_listener {
  virtual ~session_listener() = default;
  virtual void on_session(const session_info& info, errc cause) = 0;
};

/// The part of the core that notifies recipes and subscriptions of the session's changes, and keeps running recipes alive.
class session_listeners {
 public:
  explicit session_listeners(effects& out) noexcept : out_(out) {}

  /// Adds a listener, which first receives the current state.
  /// @param owner If it is not null, it lives until release() is called for it, or until the listener has received `closed`.
  void add(const std::shared_ptr<session_listener>& listener, std::shared_ptr<void> owner) {
    listeners_.push_back({listener.get(), listener});
    const auto& now = out_.current_session();
    if (const auto* const key = owner.get(); key != nullptr && now.state != session_state::closed) {
      owners_.emplace(key, std::exchange(owner, nullptr));
    }
    out_.post(lane::inner_strand, [weak = std::weak_ptr(listener), now = now, owner = std::move(owner)] {
      if (const auto one = weak.lock()) one->on_session(now, errc::ok);
    });
  }
  void remove(const session_listener* listener) {
    std::erase_if(listeners_, [listener](const entry& one) { return one.address == listener; });
  }
  /// Returns the owner, so that the caller destroys it without the core's lock.
  [[nodiscard]] std::shared_ptr<void> release(const void* owner) {
    const auto found = owners_.extract(owner);
    return found ? found.mapped() : nullptr;
  }

  void announce(const session_info& info) {
    std::erase_if(listeners_, [](const entry& one) { return one.listener.expired(); });
    for (const auto& one : listeners_) {
      out_.post(lane::inner_strand, [weak = one.listener, info = info] {
        if (const auto listener = weak.lock()) listener->on_session(info, info.cause);
      });
    }
    if (info.state == session_state::closed) out_.post(lane::inner_strand, [last = std::exchange(owners_, {})] {});
  }

 private:
  struct entry {
    const session_listener* address;
    std::weak_ptr<session_listener> listener;
  };

  effects& out_;
  std::vector<entry> listeners_;
  std::map<const void*, std::shared_ptr<void>> owners_;
};

}  // namespace zkr::detail
