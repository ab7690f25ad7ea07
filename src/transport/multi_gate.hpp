#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

namespace zkr::transport {

/// Keeps a libzookeeper handle from becoming unrecoverable during zoo_amulti, which would then free invalid pointers.
///
/// Only the reply to a handshake or to credentials can make a handle unrecoverable. Each event that can lead to such a reply
/// begins a new *epoch*. begin_epoch() waits for a running zoo_amulti, and closes the gate. The events are:
///
/// - The library logs an error. Its I/O thread does that before it closes a failed connection.
/// - The transport gives the library credentials, or another list of servers.
/// - The transport finds the log switched off, and so may have missed an error.
///
/// The gate opens when a server has answered a request of the current epoch. That reply comes after the replies to the
/// handshake and to the credentials.
class multi_gate {
 public:
  void begin_epoch() {
    const std::scoped_lock lock(mutex_);
    ++epoch_;
  }
  [[nodiscard]] std::uint64_t epoch() const noexcept { return epoch_; }

  /// Records a server's reply to a request that the library got in `epoch`. Calls must not overlap.
  void answered(std::uint64_t epoch) noexcept {
    if (epoch > answered_) answered_ = epoch;
  }
  [[nodiscard]] bool is_open() const noexcept { return answered_ == epoch_; }

  /// No epoch begins while the lock is held. The caller must then check that the gate is open and the handle connected.
  [[nodiscard]] std::unique_lock<std::mutex> hold() { return std::unique_lock(mutex_); }

 private:
  std::mutex mutex_;
  std::atomic<std::uint64_t> epoch_ = 0;
  std::atomic<std::uint64_t> answered_ = 0;
};

}  // namespace zkr::transport
