#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "wire/messages.hpp"
#include "zkrecipes/clock.hpp"
#include "zkrecipes/errc.hpp"

namespace zkr::detail {

/// What the outcome of a request can reveal about the server's support for its type.
enum class support_role : std::uint8_t {
  none,
  unproven,  ///< The server has not yet answered a request of this type on this connection.
  trial,     ///< Like `unproven`, but the server may well disconnect, so no write may be in flight meanwhile.
  test,      ///< The request is sent alone after a `check`. If a disconnection follows, it is the likely cause.
  check,     ///< A read of the root, in flight alone. It shows whether the connection works.
  flags,     ///< A read of ClickHouse Keeper's feature flags, in flight alone.
};

/// Counts the requests in flight, apart from those that overtake the queue, such as lease renewals.
struct traffic {
  std::size_t all = 0;
  std::size_t writes = 0;
  std::size_t trials = 0;
  std::size_t alone = 0;  ///< Requests with the role `test`, `check` or `flags`.
};

/// Learns which optional request types the servers lack, and decides how each request is sent. It lives as long as the
/// client, does no I/O and is not thread-safe. docs/design/connecting.md describes the rules.
///
/// A server shows that it lacks a request type in one of three ways:
/// - ClickHouse Keeper is recognized by its handshake and publishes feature flags, so it never gets such a request.
/// - Apache ZooKeeper replies with an error, and closes the connection if it does not know the type at all.
/// - Any other server may close the connection without a reply. Because a network fault looks the same, the type counts as
///   missing only after two tests in a row have ended that way, and only if no server has ever answered it.
class server_support {
 public:
  /// The minimum time before the client retries a missing request type. Each failed retry costs a connection.
  static constexpr duration retry_after = std::chrono::minutes(10);

  /// What to do with the request at the head of the queue.
  struct plan {
    enum class step : std::uint8_t {
      send,
      wait,       ///< Ask again after the next reply.
      reject,     ///< The server lacks the type, and nothing can replace it.
      ask_first,  ///< First send a probe with the plan's role, and ask again after its reply.
    };
    step what = step::send;
    wire::opcode type = wire::opcode::notification;  ///< The type to send, which may be a replacement.
    support_role role = support_role::none;
  };

  /// Starts a connection.
  /// @param exact_zxid  whether the transport reports the zxid of a reply, which the replacement of `create2` needs.
  void connected(bool keeper, bool exact_zxid) noexcept;
  [[nodiscard]] plan next(wire::opcode type, const traffic& in_flight, time_point now) noexcept;

  /// Learns from the reply to a request whose support_role is not `none`. `data` is the result of a successful read.
  /// @return true if the reply says that the server lacks the type.
  bool answered(wire::opcode type, support_role role, errc code, std::string_view data, time_point now) noexcept;
  /// Records that the connection ended while a request was in flight whose support_role is not `none`.
  /// @param promptly  false if the server had been silent for a long time.
  /// @return true if the type now counts as missing.
  bool lost(wire::opcode type, support_role role, bool promptly, time_point now) noexcept;

  /// Whether the type is optional, no server has ever answered it, and a connection has ended just after it was sent.
  [[nodiscard]] bool may_lack(wire::opcode type) const noexcept;

  /// Whether the server has rejected an unknown type, and probably closes this connection next.
  [[nodiscard]] bool expects_hang_up() const noexcept { return closing_; }

  /// Notes that an event of a recursive watch has named the watch's root instead of the znode that changed. From then on,
  /// the client sets no recursive watches.
  void saw_event_naming_root() noexcept { events_name_root_ = true; }

  /// Returns ZooKeeper's name for an optional request type.
  [[nodiscard]] static std::string_view name_of(wire::opcode type) noexcept;

 private:
  enum class knowledge : std::uint8_t {
    unknown,
    proven,    ///< The server has answered the type on this connection.
    disabled,  ///< The server rejects the type on this connection. A later try costs nothing.
    missing,   ///< The server lacks the type. Another try would cost a connection.
  };
  struct feature {
    knowledge state = knowledge::unknown;
    std::uint8_t losses = 0;        ///< Consecutive connections that ended before the first reply to this type.
    std::uint8_t hang_ups = 0;      ///< Consecutive tests that ended with a closed connection.
    bool counted = false;           ///< Whether `losses` includes this connection.
    bool may_have_changed = false;  ///< Whether the client has reconnected since, possibly to an upgraded server.
    time_point retry_at = {};
    bool was_answered = false;  ///< Whether any server has ever answered the type.
  };

  void take_keeper_flags(std::string_view flags) noexcept;
  [[nodiscard]] static bool lacks(feature& one, time_point now) noexcept;
  [[nodiscard]] plan plan_first_use(std::size_t index, const traffic& in_flight) noexcept;

  std::array<feature, 9> features_{};
  bool events_name_root_ = false;
  bool needs_flags_ = false;
  bool exact_zxid_ = true;
  bool closing_ = false;
  bool provoked_ = false;  ///< An optional request may have ended this connection.
  bool checked_ = false;   ///< A check has succeeded, and no test has followed it yet.
};

}  // namespace zkr::detail
