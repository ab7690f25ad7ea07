#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "transport/c_library.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::transport {

/// A request that libzookeeper has not completed yet. A completion's `data` points to it.
///
/// The session's mutex guards all members except `session`, which a completion reads in order to find that mutex.
struct pending_call {
  std::atomic<c_session*> session{nullptr};
  std::uint64_t ticket = 0;  ///< A serial number, or 0 if the entry is not in use.
  /// A `probe` is the read of send_probe(). A `watch` is a read that restores a watch which the library was made to forget.
  enum class kind : std::uint8_t { request, auth, probe, watch } what = kind::request;
  bool in_library = false;
  std::uint64_t epoch = 0;  ///< The multi_gate's epoch when the library got the call.
  std::uint64_t id = 0;     ///< The ID that was passed to submit().
  c_handle* handle = nullptr;
  time_point submitted;
  /// The request's effect on the watch `at`. `sets_anyway` is for `exists`, which sets a watch even on a missing znode.
  enum class watch_use : std::uint8_t { nothing, sets, sets_anyway, ends } watching = watch_use::nothing;
  watched_node at;
  std::unique_ptr<multi_call> multi;  ///< The buffers for a transaction's results.
  /// Shows the thread sanitizer that the sender's writes to `multi` happen before the completion's reads. The library's own
  /// locks already order these accesses, but the sanitizer is configured to ignore the library.
  std::atomic<bool> prepared{false};
  pending_call* next_free = nullptr;
};

/// All pending calls of a session. Their addresses stay valid for the life of the table. The library never owns them,
/// because it forgets calls when it is closed (ZOOKEEPER-3868). The class is not thread-safe.
class pending_calls {
 public:
  explicit pending_calls(c_session& session) : session_(session) {}

  [[nodiscard]] std::size_t in_use() const noexcept { return in_use_; }

  pending_call& acquire() {
    auto* call = free_;
    if (call != nullptr) {
      free_ = call->next_free;
    } else {
      call = &all_.emplace_back();
      call->session.store(&session_, std::memory_order_release);
    }
    call->ticket = ++last_ticket_;
    call->what = pending_call::kind::request;
    call->in_library = false;
    call->watching = pending_call::watch_use::nothing;
    ++in_use_;
    return *call;
  }

  void release(pending_call& call) noexcept {
    retire(call);
    call.next_free = free_;
    free_ = &call;
  }

  /// Like release(), but the entry is never reused, because a completion may still arrive for it.
  void retire(pending_call& call) noexcept {
    call.multi.reset();
    call.ticket = 0;
    --in_use_;
  }

  /// The calls of one handle, in order of submission.
  [[nodiscard]] std::vector<pending_call*> of(const c_handle& handle) {
    std::vector<pending_call*> found;
    for (auto& call : all_) {
      if (call.ticket != 0 && call.handle == &handle) found.push_back(&call);
    }
    std::sort(found.begin(), found.end(), [](const auto* a, const auto* b) { return a->ticket < b->ticket; });
    return found;
  }

 private:
  c_session& session_;
  std::deque<pending_call> all_;
  pending_call* free_ = nullptr;
  std::uint64_t last_ticket_ = 0;
  std::size_t in_use_ = 0;
};

}  // namespace zkr::transport
