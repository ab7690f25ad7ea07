#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "zkrecipes/clock.hpp"

namespace zkr::transport {

/// Holds the bytes that a connection has yet to write, and decides when they leave. A single request leaves at once,
/// for a short latency. A burst of requests is coalesced into one system call.
///
/// The class does no I/O. The session's mutex guards it, except where a function says otherwise.
class send_buffer {
 public:
  /// With more requests in flight than this, the scheduler's thread sends new requests in batches. That is cheaper than one
  /// system call per request.
  static constexpr std::size_t few_requests = 16;
  /// Requests are also sent in batches if one thread submits more than `few_in_a_row` requests, each less than `in_a_row`
  /// after the previous one.
  static constexpr int few_in_a_row = 4;
  static constexpr std::chrono::microseconds in_a_row{10};
  /// A request that a handler submits waits for the remaining handlers of the same batch, but at most for this long.
  static constexpr std::chrono::milliseconds longest_hold{1};
  /// Once this many bytes are waiting, they are sent without waiting for the batch's end, so that the server can begin its
  /// work.
  static constexpr std::size_t most_held_bytes = 4096;
  /// The second buffer is freed if it has grown beyond this size, so that a connection keeps only one large buffer.
  static constexpr std::size_t largest_spare_bytes = std::size_t{64} << 10U;

  /// What starts a flush that does not happen at once.
  enum class trigger : std::uint8_t {
    scheduler,  ///< A task on the scheduler's thread.
    batch_end,  ///< The end of the batch of handlers that this thread is running.
    timer,      ///< A timer of `longest_hold`, in case a later handler of that batch blocks.
  };

  /// The flushes that the session must start or schedule. If none is set, a pending flush will send the request.
  struct flushes {
    bool now = false;
    bool on_scheduler = false;
    bool at_batch_end = false;
    bool by_timer = false;

    friend bool operator==(const flushes&, const flushes&) = default;
  };

  /// The session appends its frames to this string.
  [[nodiscard]] std::string& bytes() noexcept { return unsent_; }

  /// Decides when the request that has just been appended leaves.
  /// @param in_flight The number of requests without a reply, including this one.
  /// @param in_batch Whether the submitting thread is running a batch of handlers.
  [[nodiscard]] flushes on_request(std::thread::id by, time_point now, std::size_t in_flight, bool in_batch) noexcept {
    row_ = by == last_by_ && now - last_at_ < in_a_row ? row_ + 1 : 0;
    last_by_ = by;
    last_at_ = now;
    if (in_batch) {
      if (unsent_.size() >= most_held_bytes) return {.now = true};
      return {.at_batch_end = arrange(trigger::batch_end), .by_timer = arrange(trigger::timer)};
    }
    if (in_flight <= few_requests && row_ < few_in_a_row && !had_many_replies_) return {.now = true};
    return {.on_scheduler = arrange(trigger::scheduler)};
  }

  /// Records that the scheduled flush `which` is about to begin. A later request must schedule a new flush.
  void on_trigger(trigger which) noexcept { is_pending(which) = false; }

  /// Records how many replies the latest socket read has delivered so far. Many replies usually cause many new requests, so
  /// those requests are sent in batches. This function needs no lock.
  void on_replies(std::size_t count) noexcept {
    had_many_replies_.store(count > few_requests, std::memory_order_relaxed);
  }

  /// Returns true if the caller must now write what next_write() returns, until that is empty, and then call
  /// end_flush(). One thread flushes at a time, and it also writes what other threads append meanwhile.
  [[nodiscard]] bool begin_flush() noexcept {
    if (is_flushing_ || is_blocked_ || unsent_.empty()) return false;
    is_flushing_ = true;
    return true;
  }

  /// Returns the bytes to write. They stay valid without the lock, until the caller passes the result to on_written().
  [[nodiscard]] std::string_view next_write() noexcept {
    if (!is_blocked_ && !unsent_.empty()) writing_.swap(unsent_);
    return writing_;
  }

  /// If the stream has taken only a part, the rest waits for on_writable(), ahead of all later bytes.
  void on_written(std::size_t count) {
    if (count < writing_.size()) {
      unsent_.insert(0, writing_, count);
      is_blocked_ = true;
    }
    writing_.clear();
  }

  /// Returns true if the stream takes no more bytes. The session must then call on_writable() when it does.
  [[nodiscard]] bool end_flush() noexcept {
    if (unsent_.empty()) unsent_.swap(writing_);  // The next requests reuse the memory of the last write.
    if (writing_.capacity() > largest_spare_bytes) std::string().swap(writing_);
    is_flushing_ = false;
    return is_blocked_;
  }

  void on_writable() noexcept { is_blocked_ = false; }

 private:
  [[nodiscard]] bool& is_pending(trigger which) noexcept { return pending_[static_cast<std::size_t>(which)]; }
  /// Marks a flush with this trigger as pending. Returns false if such a flush was pending already.
  [[nodiscard]] bool arrange(trigger which) noexcept { return !std::exchange(is_pending(which), true); }

  std::string unsent_;
  std::string writing_;  // It is empty between writes.
  bool is_flushing_ = false;
  bool is_blocked_ = false;
  std::array<bool, 3> pending_{};  // one for each trigger

  std::thread::id last_by_;  // The thread that submitted the last request,
  time_point last_at_;       // when it did so,
  int row_ = 0;              // and how many requests it had submitted in quick succession before.
  std::atomic<bool> had_many_replies_ = false;
};

}  // namespace zkr::transport
