#pragma once

/// @file
/// The events that a driver delivers to a machine.
///
/// This header is part of the recipe kit, which is for advanced use. You need it only to write a custom recipe (see
/// docs/recipes/own_recipe.md).

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "zkrecipes/node.hpp"
#include "zkrecipes/recipes/kit/actions.hpp"
#include "zkrecipes/result.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::recipes {

/// The value in a successful reply. Its type depends on the operation.
using reply_value = std::variant<std::monostate, created, node, stat_t, child_list, std::vector<transaction_result>>;

/// Event: the client has a connected session. This is the first event.
struct start {};
/// Event: a request has completed. No reply from a session arrives after its session_over event.
struct reply {
  zkr::recipes::tag tag = 0;  ///< The tag of the request.
  result<reply_value> value;  ///< The value or the error. Use classify() to interpret an error.
};
/// What a failed request means for a machine.
enum class trouble {
  in_doubt,  ///< The write may have been applied, or may still be. Resolve its outcome before you retry it.
  /// The request was not applied and can be retried: the connection was lost, the session moved, or the server
  /// throttled it.
  again,
  over,     ///< The session or the client has ended. A session_over or shut_down event follows.
  refused,  ///< The server rejected this request, and that answer is final.
};
/// Classifies the error of a failed request.
[[nodiscard]] trouble classify(const error& problem) noexcept;
/// Event: a watch has fired.
struct watch_fired {
  zkr::recipes::tag tag = 0;                          ///< The tag of the request that set the watch.
  watch_event_type type = watch_event_type::removed;  ///< What happened.
  std::string path = {};                              ///< The znode that changed.
};
/// Event: a timer has expired.
struct timer_fired {
  zkr::recipes::tag tag = 0;  ///< The tag with which the timer was started.
};
/// Event: the connection is lost. The session may still be alive.
struct suspended {};
/// Event: the client has reconnected with the same session.
struct reconnected {};
/// Event: the session has ended, and its ephemeral znodes and watches with it. A session_begun event may follow.
struct session_over {};
/// Event: a new session is connected.
struct session_begun {};
/// Event: the grant requested with take_grant has been passed to the listener.
struct grant_given {};
/// Event: the grant has ended permanently, because its lease ran out, the check of its znode failed, or the session
/// ended.
struct grant_ended {
  error why;  ///< The reason.
};
/// Event: the caller has stopped waiting. The machine must delete what it has created.
struct cancel {
  errc why = errc::cancelled;  ///< Either `cancelled` or `timed_out`.
};
/// What a holder releases.
enum class release_of : std::uint8_t {
  grant,  ///< The whole grant. Its held() is already false.
  /// Only the exclusivity, so that the grant continues as a shared one (see share_grant()). The machine must support
  /// this.
  exclusivity,
};
/// Event: the holder releases its grant.
struct release {
  release_of what = release_of::grant;  ///< What it releases.
};
/// Event: the client is closed, and no request will complete. The machine must respond with finish.
struct shut_down {};

/// Anything that the driver can tell a machine.
using event = std::variant<start, reply, watch_fired, timer_fired, suspended, reconnected, session_over, session_begun,
                           grant_given, grant_ended, cancel, release, shut_down>;

}  // namespace zkr::recipes
