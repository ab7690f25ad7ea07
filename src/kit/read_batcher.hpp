#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "kit/read_queue.hpp"

namespace zkr::recipes {

/// Decides when the reads of one machine are sent, and which of them share a request. It does no I/O and is not thread-safe.
class read_batcher {
 public:
  using batch = read_queue::batch;
  enum class urgency : std::uint8_t {
    /// Reads wait until they fit the read_budget and the send window. They also wait while a batch's replies are delivered.
    may_wait,
    at_once  ///< The reads must be sent now, because another request follows them.
  };

  [[nodiscard]] static bool accepts(const read_node& read) noexcept { return !read.watch && !read.beyond_chroot; }

  /// Records that the machine is about to handle an event.
  void begin_step() noexcept { step_has_reads_ = false; }
  void add(tag which, read_node read);
  /// Whether `other` may be sent before the waiting reads, and so be answered first. That is allowed only if `other` lists
  /// children without a watch, and the machine has requested no read while handling the current event.
  [[nodiscard]] bool may_be_overtaken_by(const request& other) const noexcept;

  [[nodiscard]] bool has_due(urgency when) const noexcept {
    return !queue_.empty() && (when == urgency::at_once || !replying_);
  }
  /// Returns the path of the first waiting read, which must exist.
  [[nodiscard]] const std::string& next_path() const noexcept { return queue_.front().path; }
  /// Takes the next reads to send. The result is empty if no read is due.
  /// @param window How many reads the connection's send window admits at once.
  [[nodiscard]] batch take(urgency when, std::size_t chroot_bytes, std::size_t window);
  /// If this is false, the driver sends each taken read in a request of its own, and does not call begin_replies().
  [[nodiscard]] bool shares_requests() const noexcept { return shares_requests_; }

  /// Records the reply to a batch, and returns the batch's reads. The driver passes their results to the machine, and then
  /// calls end_replies(). If the server or the transport does not support batches, or the server rejects the batch as too
  /// large, the reads are queued again and the result is empty.
  [[nodiscard]] batch begin_replies(batch sent, const result<std::vector<result<node>>>& replies);
  void end_replies() noexcept { replying_ = false; }

  /// Forgets the sizes of znodes. In a new session, it also forgets all reads.
  void on_connected(bool is_new_session);
  void drop_unsent() noexcept { (void)queue_.take_all(); }
  /// See read_budget::note_write().
  void note_write(std::string_view path) { queue_.note_write(path); }

 private:
  read_queue queue_;
  std::size_t batched_in_flight_ = 0;
  bool step_has_reads_ = false;
  bool replying_ = false;
  bool shares_requests_ = true;
};

}  // namespace zkr::recipes
