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

/// A pending operation: its request, its deadline and the destination of its result. operations.cpp creates it, and the
/// queue of the core in which it waits owns it.
class call : public std::enable_shared_from_this<call> {
 public:
  virtual ~call() = default;

  /// Returns the request, whose views point into this object.
  [[nodiscard]] virtual wire::request encode() const = 0;
  /// Stores the result for deliver(). The core calls exactly one of these two functions, once.
  virtual void succeed(const wire::reply& body) = 0;
  virtual void fail(error why) = 0;
  /// Passes the result to the caller.
  virtual void deliver() = 0;
  /// Adds the details of a failed transaction's reply to its error. It does nothing for other operations.
  virtual void refine(error& why, const wire::reply& body) const { (void)why, (void)body; }

  /// Whether the session and the connection for which the client has made this request are the current ones.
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
  watch_handler watch;     ///< One-shot; moves to the watch table with the reply.
  std::optional<std::weak_ptr<const void>> watch_owner;
  bool has_watch = false;
  bool creates_ephemeral = false;  ///< A create in an ephemeral mode. Transactions do not set it.
  /// How many of the first operations on the wire are the application's, if a recipe commits the transaction.
  std::size_t of_application = 0;
  /// The watch is persistent and recursive (watch_registry_trees.cpp). This call and its handler live as long as the
  /// watch.
  bool whole_tree = false;
  bool internal = false;    ///< The library's own request. It does not count against max_in_flight.
  bool is_own = false;      ///< It is an own_call.
  bool urgent = false;      ///< It overtakes all queued calls. Lease renewals and auth on a new connection are urgent.
  bool goes_first = false;  ///< It overtakes the calls that are not urgent, but it waits for the send window.
  std::uint64_t heartbeat = 0;   ///< The lease keeper's number for a renewal, which has no other waiter; otherwise 0.
  bool blocking = false;         ///< Waits for room instead of failing with `overloaded`.
  bool asks_support = false;     ///< It only asks what the server supports (server_support).
  std::uint64_t generation = 0;  ///< The only session that it may be sent in; 0: any.
  std::uint64_t only_connection = 0;  ///< On any other connection, it is dropped without an answer; 0: any.
  /// The strand of deliver(). If it is null, the thread that has the result calls deliver().
  std::shared_ptr<strand> where;
  std::shared_ptr<strand> watch_where;  ///< Where the watch's handler runs.
  std::optional<error> refused;         ///< An error that was found before the call was submitted.

  // The call's progress, which the core's lock guards.
  /// A call is `taken` while the core decides about it, before and after the queue.
  enum class stage : std::uint8_t { fresh, taken, queued, in_flight, done };
  stage at = stage::fresh;
  std::uint64_t place = 0;  ///< The position in the order of submission, or 0 for an urgent call.
  time_point submitted;     ///< When it was called.
  time_point deadline = no_deadline;
  bool sent = false;                                  ///< In this or an earlier attempt.
  support_role role = support_role::none;             ///< In the latest attempt.
  wire::opcode sent_as = wire::opcode::notification;  ///< `type`, or its replacement if the server lacks that.
  std::size_t ephemeral_bytes = 0;  ///< What the request has reserved in the session's ephemeral_budget.
  read_groups groups{};             ///< The groups of the first znode whose data the call reads, if any.
  std::size_t large_reads = 0;      ///< See request_weight. It is constant while the call is in flight.
  send_window::stamp stamp;         ///< Of the latest attempt.

  struct stopper {
    std::weak_ptr<client_core> core;
    std::weak_ptr<call> target;
    void operator()() const;
  };
  std::optional<std::stop_callback<stopper>> on_stop;
};

}  // namespace zkr::detail
