#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <vector>

#include "wire/messages.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// The load that one or more requests put on a connection. The client cannot know the size of a reply, so it counts
/// reads instead.
struct request_weight {
  std::size_t reads = 0;  ///< The znodes whose data or children the replies carry.
  std::size_t bytes = 0;  ///< The size of the requests.
  /// The reads whose replies are expected to be large, because a recent reply for a similar znode was large (see
  /// read_groups).
  std::size_t large_reads = 0;
};

/// The keys of two groups whose znodes are probably as large as a given znode: its siblings, and all znodes at its depth.
using read_groups = std::array<std::size_t, 2>;
/// @param is_of_recipe Whether a recipe makes the read. Recipes and the application have separate groups for each depth.
/// Otherwise small replies to the application would make the window forget that a cache reads large znodes at that depth.
[[nodiscard]] read_groups groups_of_read(std::string_view path, bool is_of_recipe) noexcept;

/// The flow control of a connection. A lease renewal cannot overtake requests that were already sent. The window therefore limits
/// the requests in flight to what the connection has recently delivered within a target delay. See docs/design/core.md.
class send_window {
 public:
  /// The size of the window while there is no recent measurement.
  static constexpr request_weight initial{.reads = 4, .bytes = std::size_t{32} << 10U, .large_reads = 4};

  /// The state of the connection when a request left.
  struct stamp {
    request_weight in_flight;  ///< It includes the request itself.
    std::size_t received_bytes = 0;
    time_point began;  ///< The time from which the delivery of the requests in `in_flight` is measured.
  };

  [[nodiscard]] std::size_t most_reads(request_weight in_flight, time_point now) const noexcept;
  /// Returns the separate limit for reads of large znodes. Quick replies to other reads cannot raise this limit.
  [[nodiscard]] std::size_t most_large_reads() const noexcept { return size_.large_reads; }
  [[nodiscard]] bool has_large_znodes(const read_groups& groups) const noexcept;
  /// Records the size of a reply for these groups of znodes. After one large reply, the window expects large replies
  /// from a group until `initial.reads` reads of that group have been small.
  void on_read(const read_groups& groups, std::size_t reads, std::size_t bytes);
  /// A request always fits if no other one is in flight.
  [[nodiscard]] bool admits(request_weight one, request_weight in_flight, time_point now) const noexcept;
  [[nodiscard]] stamp on_sending(request_weight one, request_weight in_flight, time_point now) noexcept;
  void on_reply(request_weight one, const stamp& sent, std::size_t reply_bytes, time_point now,
                duration session_timeout) noexcept;
  /// Records the reply to a request that was sent while the window was off. That reply may have delayed measured requests.
  void on_other_reply(std::size_t reply_bytes, time_point now) noexcept {
    received_bytes_ += reply_bytes;
    progress_at_ = now;
  }
  /// Records the round-trip time of a request. After the first write, reads are ignored, because the window has to
  /// predict the delay of a lease renewal, which is a write.
  void on_round_trip(duration took, bool is_write) noexcept;

 private:
  struct large_group {
    std::size_t key;
    std::size_t small_reads;  ///< The number of small reads since the group's last large read.
  };

  request_weight size_ = initial;
  std::vector<large_group> large_groups_;  ///< The latest one is last.
  std::size_t received_bytes_ = 0;
  /// The duration of the latest reply that blocked the connection for more than 1/20 of the session timeout.
  duration long_reply_{};
  std::size_t reads_since_long_reply_ = 0;
  duration round_trip_{};  ///< The time of the quickest write or, before the first write, of the quickest read.
  bool has_written_ = false;
  time_point progress_at_;    ///< When the last reply arrived, or when a request was sent on an idle connection.
  time_point stale_at_;       ///< From this time on, `size_.reads` is out of date.
  time_point burst_ends_at_;  ///< From this time on, an idle connection resets `size_.bytes`.
};

/// Returns about how many bytes a reply had on the wire.
[[nodiscard]] std::size_t size_on_wire(const wire::reply& body) noexcept;

}  // namespace zkr::detail
