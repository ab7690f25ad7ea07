#pragma once

#include <map>
#include <memory>
#include <utility>

#include "client/calls/effects.hpp"
#include "core/weak_list.hpp"

namespace zkr::detail {

/// Receives every change of the session, in order, on the inner strand.
struct session_listener {
  virtual ~session_listener() = default;
  virtual void on_session(const session_info& info, errc cause) = 0;
  virtual void on_no_lease(const std::string& /*reason*/) {}
};

/// The part of the core that notifies recipes and subscriptions of the session's changes, and keeps running recipes alive.
class session_listeners {
 public:
  explicit session_listeners(effects& out) noexcept : out_(out) {}

  /// Adds a listener, which receives the current state, and then every change for as long as it exists.
  /// @param owner An optional object that is kept alive until release(owner), or until the listener has received `closed`.
  void add(const std::shared_ptr<session_listener>& listener, std::shared_ptr<void> owner) {
    listeners_.add(listener);
    const auto& now = out_.current_session();
    if (const auto* const key = owner.get(); key != nullptr && now.state != session_state::closed) {
      owners_.emplace(key, std::exchange(owner, nullptr));
    }
    out_.post(lane::inner_strand, [weak = std::weak_ptr(listener), now = now, owner = std::move(owner)] {
      if (const auto one = weak.lock()) one->on_session(now, errc::ok);
    });
  }
  /// Returns the owner, so that the caller destroys it without the core's lock.
  [[nodiscard]] std::shared_ptr<void> release(const void* owner) {
    const auto found = owners_.extract(owner);
    return found ? found.mapped() : nullptr;
  }

  void announce(const session_info& info) {
    for (const auto& one : listeners_) {
      if (one.expired()) continue;
      out_.post(lane::inner_strand, [weak = one, info = info] {
        if (const auto listener = weak.lock()) listener->on_session(info, info.cause);
      });
    }
    if (info.state == session_state::closed) out_.post(lane::inner_strand, [last = std::exchange(owners_, {})] {});
  }

  /// Tells a listener that the settings allow no lease, unless `reason` is empty.
  void refuse(const std::weak_ptr<session_listener>& whom, const std::string& reason) {
    if (reason.empty()) return;
    out_.post(lane::inner_strand, [whom = whom, reason = reason] {
      if (const auto listener = whom.lock()) listener->on_no_lease(reason);
    });
  }
  void refuse_all(const std::string& reason) {
    for (const auto& one : listeners_) refuse(one, reason);
  }

 private:
  effects& out_;
  weak_list<session_listener> listeners_;
  std::map<const void*, std::shared_ptr<void>> owners_;
};

}  // namespace zkr::detail
