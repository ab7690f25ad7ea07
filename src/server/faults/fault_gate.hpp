#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/faults/fault_board.hpp"
#include "server/requests/processor.hpp"

namespace zkr::backend {

/// Tracks which part of a connection's output an injected delay holds back.
class output_hold {
 public:
  [[nodiscard]] bool empty() const noexcept { return holds_.empty(); }
  /// Holds back all output from offset `from` until the time `until`.
  void add(std::size_t from, time_point until) { holds_.emplace_back(from, until); }
  /// Returns how many leading bytes of an output of `size` bytes may be sent now.
  [[nodiscard]] std::size_t open(std::size_t size, time_point now);
  /// Records that `bytes` bytes were removed from the front of the output.
  void taken(std::size_t bytes);

 private:
  std::deque<std::pair<std::size_t, time_point>> holds_;  ///< Sorted by offset.
};

/// The effects of injected faults on one connection.
struct connection_faults {
  bool deaf = false;  ///< Input and output are discarded.
  /// An injected delay holds back the input until this time. The delayed frame then skips the fault rules.
  std::optional<time_point> input_held_until = {};
  /// Set by `receive` to the time at which the listener must check the connection again.
  std::optional<time_point> wake_at = {};
  output_hold output;

  /// Whether an injected delay is holding back input or output.
  [[nodiscard]] bool holds() const noexcept { return input_held_until || !output.empty(); }
  [[nodiscard]] bool held(time_point now) const noexcept { return input_held_until && now < *input_held_until; }
};

/// Sits between the listener and the processor, and applies the fault rules. Without rules it only forwards frames. Use
/// it only on the processor's thread.
class fault_gate {
 public:
  /// `rules` may be null if faults are never injected.
  fault_gate(processor& server, std::shared_ptr<fault_board> rules) : server_(server), rules_(std::move(rules)) {}

  [[nodiscard]] bool refuses_connection();
  /// Leaves the reconnects of a session unanswered until it has expired.
  void ignore_handshakes(session_id of) { cut_off_.insert(of); }

  enum class outcome {
    taken,
    closing,  ///< The frame was consumed, and the connection accepts no more.
    held,     ///< The frame was not consumed. Pass it again at `input_held_until`.
  };
  /// Like `processor::receive`, but applies the fault rules.
  outcome receive(connection_id from, connection_faults& state, std::string_view frame, instant at);

 private:
  [[nodiscard]] bool is_cut_off(connection_id from, std::string_view frame);
  [[nodiscard]] std::optional<fault_rules::decision> judge(connection_id from, std::string_view frame);
  outcome carry_out(const fault_rules::decision& what, connection_id from, connection_faults& state,
                    std::string_view frame, instant at);
  outcome pass(connection_id from, std::string_view frame, instant at);
  outcome close(connection_id which);
  [[nodiscard]] std::size_t reply_behind(std::size_t start, connection_id of, bool handshake);
  void drop_reply(std::size_t start, connection_id of, bool handshake);
  void refuse(connection_id from, std::string_view handshake, instant at);
  void throttle(connection_id from, std::string_view request, instant at);

  processor& server_;
  std::shared_ptr<fault_board> rules_;
  std::set<session_id> cut_off_;
};

}  // namespace zkr::backend
