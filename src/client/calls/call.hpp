#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "client/calls/send_window.hpp"
#include "client/calls/server_support.hpp"
#include "client/dispatch/strand.hpp"
#include "transport/transport.hpp"
#include "zkrecipes/call_options.hpp"
#include "zkrecipes/node.hpp"
#include "zkrecipes/session.hpp"

namespace zkr::detail {

class client_core;

/// A pending operation: its request, its deadline and the destination of its result. operations.cpp creates the call. The
/// core's call_queue or in_flight_table owns it while it waits there.
class call : public std::enable_shared_from_this<call> {
 public:
  virtual ~call() = default;

  /// Returns the request, whose views point into this object.
  [[nodiscard]] virtual wire::request encode() const = 0;
  /// Stores the result for deliver(). The core calls either succeed() or fail(), exactly once.
  virtual void succeed(const wire::reply& body) = 0;
  virtual void fail(error why) = 0;
  /// Passes the result to the caller.
  virtual void deliver() = 0;
  /// Adds the details of a failed transaction's reply to its error. It does nothing for other operations.
  virtual void refine(error& why, const wire::reply& body) const { (void)why, (void)body; }

  /// Whether the client is connected in this call's session and, if `only_connection` is set, on that connection.
  [[nodiscard]] bool belongs_to(const session_info& now) const noexcept {
    return now.state == session_state::connected && now.generation == generation &&
           (only_connection == 0 || only_connection == now.connection);
  }

  [[nodiscard]] bool is_write_of_application() const noexcept { return !internal && wire::is_transaction(type); }

  [[nodiscard]] request_weight weight() const noexcept {
    using wire::opcode;
    const bool reads = type == opcode::get_data || type == opcode::get_children || type == opcode::get_children2;
    constexpr std::size_t overhead = 80;  // the headers, and a stat in the reply
    return {reads ? 1 : payload.reads, overhead + path.size() + payload.bytes, large_reads};
  }

  // These members describe the request. They are set before the call is submitted, and are constant afterwards.
  wire::opcode type = wire::opcode::notification;
  std::string_view name;  ///< "create", ...; static storage.
  std::string path;
  request_weight payload;  ///< What the request carries apart from its path: data, or several operations.
  watch_handler watch;     ///< The handler of a one-shot watch. It moves to the watch table when the reply arrives.
  std::optional<std::weak_ptr<const void>> watch_owner;
  bool has_watch = false;
  bool creates_ephemeral = false;  ///< A create in an ephemeral mode. Transactions do not set it.
  /// The number of leading operations in this transaction that come from the application. A recipe can append its own operations
  /// after them.
  std::size_t of_application = 0;
  /// The watch is persistent and recursive (watch_registry_trees.cpp). This call and its handler live as long as the
  /// watch.
  bool whole_tree = false;
  bool internal = false;    ///< The library's own request. It does not count against max_in_flight.
  bool is_own = false;      ///< It is an own_call.
  bool urgent = false;      ///< It overtakes all queued calls, as lease renewals and a new connection's auth do.
  bool goes_first = false;  ///< It overtakes non-urgent calls, but waits for the send window.
  /// The serial number of the lease renewal, or 0 if this call is no renewal. Only the lease_keeper waits for a renewal's reply.
  std::uint64_t heartbeat = 0;
  bool blocking = false;      ///< At max_in_flight, it waits instead of failing with `overloaded`.
  bool asks_support = false;  ///< It only asks what the server supports (server_support).
  /// The generation of the only session in which the call may be sent, or 0 for any session.
  std::uint64_t generation = 0;
  /// If this is not 0, the call is valid only on that connection. On any other, it is dropped without a result.
  std::uint64_t only_connection = 0;
  /// The strand of deliver(). If it is null, the thread that has the result calls deliver().
  std::shared_ptr<strand> where;
  std::shared_ptr<strand> watch_where;  ///< Where the watch's handler runs.
  std::optional<error> refused;         ///< An error that was found before the call was submitted.

  // The call's progress, which the core's lock guards.
  /// A call is `taken` while it is neither queued nor in flight, because the core is deciding what to do with it.
  enum class stage : std::uint8_t { fresh, taken, queued, in_flight, done };
  stage at = stage::fresh;
  std::uint64_t place = 0;  ///< The position in the order of submission, or 0 for an urgent call.
  time_point submitted;     ///< When the caller started the operation.
  time_point deadline = no_deadline;
  bool sent = false;  ///< Whether any attempt has sent the request.
  /// What the latest attempt can reveal about the server's support for `type`.
  support_role role = support_role::none;
  wire::opcode sent_as = wire::opcode::notification;  ///< `type`, or its replacement if the server lacks `type`.
  std::size_t ephemeral_bytes = 0;  ///< What the request has reserved in the session's ephemeral_budget.
  /// The groups (see read_groups) of the first znode that the call reads. The send window predicts large replies from them.
  read_groups groups{};
  std::size_t large_reads = 0;  ///< See request_weight. It is constant while the call is in flight.
  send_window::stamp stamp;     ///< The state of the connection when the latest attempt was sent.

  struct stopper {
    std::weak_ptr<client_core> core;
    std::weak_ptr<call> target;
    void operator()() const;
  };
  std::optional<std::stop_callback<stopper>> on_stop;
};

}  // namespace zkr::detail
