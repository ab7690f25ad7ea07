#pragma once

// THREADED declares the synchronous functions. Only forget_watch() uses one, in a mode that does not block.
#define THREADED  // NOLINT(readability-identifier-naming): the library looks for this name
#include <zookeeper/zookeeper.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "transport/c_watches.hpp"
#include "transport/resolver.hpp"
#include "transport/transport.hpp"
#include "transport/zk_log.hpp"

// The library declares this in zookeeper_log.h, which compiles only with its own directory in the include path.
extern "C" ZooLogLevel logLevel;  // NOLINT(readability-identifier-naming): the library's name

// The one header that includes the C library's. Only the libzookeeper transport uses it.
namespace zkr::transport {

class c_session;
struct pending_call;

/// One handle of the C library, and the context of all its watches.
///
/// The session's mutex guards the handle. Only `session` is read without it, because a watcher needs it to find that mutex.
struct c_handle {
  std::atomic<c_session*> session{nullptr};
  zhandle_t* zh = nullptr;  ///< Null until zookeeper_init has returned or a first event has come.
  /// The number of threads that are inside a library function. The handle must stay open meanwhile.
  std::size_t users = 0;
  bool retired = false;  ///< The handle is about to be closed and replaced, so its events are ignored.
  log_channel log;
  /// Held while a request is passed to the library. If the library's wakeup pipe is full, that call closes the connection. It
  /// logs no error, so the multi_gate cannot notice. This lock prevents such a close while another thread is in zoo_amulti.
  std::mutex sending;
};

/// The buffers of a transaction in flight. The library writes the results into them when the reply arrives.
struct multi_call {
  std::vector<zoo_op_t> operations;
  std::vector<zoo_op_result_t> results;
  std::vector<std::string> paths;
  std::vector<std::string> created;  ///< Buffers for the names of created nodes.
  std::vector<Stat> stats;
};

/// Allocates the buffers for a transaction. Returns null for any other request.
[[nodiscard]] std::unique_ptr<multi_call> make_multi(const wire::request& of);
/// A transaction's results, as views into `from`. May turn `code` from ok into an error.
[[nodiscard]] wire::multi_reply results_of(const multi_call& from, errc& code);

/// Lowers the process-wide log level if it is above `highest`. Some of the library's log statements are unsafe.
inline void limit_log_level(ZooLogLevel highest) noexcept {
  if (logLevel > highest) zoo_set_debug_level(highest);
}

/// send() returns this if zoo_amulti is not safe to call yet (see multi_gate). The transaction must then wait for a reply to
/// another request.
inline constexpr int gate_is_closed = ZNOTHING;

/// Calls the library function for a request. The library passes `call` to its completion.
int send(c_handle& handle, zhandle_t* zh, pending_call& call, multi_call* multi, const wire::request& of,
         watch_mode watch);

/// Removes a znode's watches from the library's tables, from which it restores them after a reconnect. It sends no
/// request.
void forget_watch(zhandle_t* zh, const watched_node& one);

/// Sends a harmless read. Its reply proves that all earlier requests have been sent completely.
int send_probe(zhandle_t* zh, pending_call& call);

/// The server that a handle is connected to.
[[nodiscard]] std::optional<server_address> peer_of(zhandle_t* zh);

/// The watcher for session events. It ignores all other events.
void on_session(zhandle_t* zh, int type, int state, const char* path, void* context);

[[nodiscard]] errc to_errc(int rc) noexcept;

}  // namespace zkr::transport
