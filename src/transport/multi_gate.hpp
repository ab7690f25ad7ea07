#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

namespace zkr::transport {

/// Keeps a handle of libzookeeper from becoming unrecoverable during zoo_amulti, which then frees invalid pointers.
///
/// Only two replies make a handle unrecoverable: that to a handshake, and that to credentials. Each such request begins
/// a new *epoch*, which waits for a running zoo_amulti. The library's I/O thread begins the epoch of a handshake from
/// its log callback, which it calls after sending the request and before reading the reply. zoo_amulti runs only if
/// neither reply can be outstanding.
class multi_gate {
 public:
  void handshake_sent() {
    const std::scoped_lock lock(mutex_);
    ++epoch_;
  }
  /// The library sends the credentials again after each handshake.
  void before_credentials() {
    const std::scoped_lock lock(mutex_);
    has_credentials_ = true;
    ++epoch_;
  }

  [[nodiscard]] std::uint64_t epoch() const noexcept { return epoch_; }
  /// A server has answered a request that the library got in this epoch, so it has accepted all earlier credentials.
  void answered(std::uint64_t epoch) noexcept { answered_ = epoch; }
  [[nodiscard]] bool awaits_credentials() const noexcept { return has_credentials_ && answered_ != epoch_; }

  /// No epoch begins while the lock is held. The caller must then check that the handle is connected, and that
  /// awaits_credentials() is false.
  [[nodiscard]] std::unique_lock<std::mutex> hold() { return std::unique_lock(mutex_); }

 private:
  std::mutex mutex_;
  std::atomic<std::uint64_t> epoch_ = 0;
  std::atomic<std::uint64_t> answered_ = 0;
  std::atomic<bool> has_credentials_ = false;
};

}  // namespace zkr::transport
