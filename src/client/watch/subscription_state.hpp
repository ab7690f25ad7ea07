#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>

#include "core/thread.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr::detail {

/// The state that a `subscription` handle shares with the source of its events. It decides whether the handler may still run.
class subscription_state {
 public:
  virtual ~subscription_state() = default;

  /// Runs `handler` unless the subscription has ended; a handle that is destroyed meanwhile waits for it.
  template <typename Handler>
  void run(Handler&& handler) {
    if (!enter()) return;
    const leave_guard guard{*this};
    handler();
  }

  /// Takes ownership of the subscriber's handler, which only run() may call. cancel_and_wait() destroys the handler. If the
  /// handler itself has cancelled, run() destroys it after it has returned.
  void keep(std::shared_ptr<void> handler) noexcept { handler_ = std::move(handler); }

  [[nodiscard]] bool active() const noexcept;
  void cancel() noexcept;
  /// Calls cancel(), and waits until the handler is not running, unless this thread is running it.
  void cancel_and_wait() noexcept;
  /// Prevents further calls of the handler, and waits for a call that is running on another thread. Unlike
  /// cancel_and_wait(), mute() neither calls on_cancel() nor destroys the handler.
  void mute() noexcept;

 protected:
  /// The first cancel() calls this without a lock, so that the source can release its resources.
  virtual void on_cancel() noexcept {}

 private:
  struct leave_guard {
    subscription_state& of;
    ~leave_guard() { of.leave(); }
  };
  bool enter();
  void leave() noexcept;
  /// Whether this is a copy in a forked child. Its handler never runs, and its mutex may be locked by a thread of the
  /// parent.
  [[nodiscard]] bool forked() const noexcept { return process_number() != process_; }

  const unsigned process_ = process_number();
  mutable std::mutex mutex_;
  std::condition_variable idle_;
  bool cancelled_ = false;     // guarded by mutex_, as are the members below
  bool source_knows_ = false;  // on_cancel() has been called.
  bool is_abandoned_ = false;  // The running handler has destroyed the handle.
  std::thread::id running_on_;
  std::shared_ptr<void> handler_;
};

}  // namespace zkr::detail
