#pragma once

// Declares the blocking functions, of which one is used: it does not block; see forget_watch().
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
/// Guarded by the session's mutex, but for `session`, by which a watcher finds that mutex.
struct c_handle {
  std::atomic<c_session*> session{nullptr};
  zhandle_t* zh = nullptr;  ///< Null until zookeeper_init has returned or a first event has come.
  std::size_t users = 0;    ///< Calls inside the library at this moment: it must not be closed under them.
  bool retired = false;     ///< To be closed and replaced: its events count no more.
  log_channel log;
  /// Held while the library takes a request. If its pipe is full, it then closes the connection without logging an error,
  /// which must not happen during another thread's zoo_amulti.
  std::mutex sending;
};

/// What must live as long as a transaction is under way: the library writes its results here when the reply comes.
struct multi_call {
  std::vector<zoo_op_t> operations;
  std::vector<zoo_op_result_t> results;
  std::vector<std::string> paths;
  std::vector<std::string> created;  ///< Buffers for the names of created nodes.
  std::vector<Stat> stats;
};

/// The memory for a transaction; null for every other request.
[[nodiscard]] std::unique_ptr<multi_call> make_multi(const wire::request& of);
/// A transaction's results, as views into `from`. May turn `code` from ok into an error.
[[nodiscard]] wire::multi_reply results_of(const multi_call& from, errc& code);

/// Lowers the process-wide log level if it is above `highest`. Some of the library's log statements are unsafe.
inline void limit_log_level(ZooLogLevel highest) noexcept {
  if (logLevel > highest) zoo_set_debug_level(highest);
}

/// The result of send() for a transaction that has to wait until the multi_gate opens.
inline constexpr int gate_is_closed = ZNOTHING;

/// Calls the library function that stands for a request. `call` is what its completion will name.
int send(c_handle& handle, zhandle_t* zh, pending_call& call, multi_call* multi, const wire::request& of,
         watch_mode watch);

/// Takes a node's watches out of the library's tables, from which it registers them after a reconnect. Asks no server.
void forget_watch(zhandle_t* zh, const watched_node& one);

/// Asks for something that changes nothing and proves that all that went before it has left.
int send_probe(zhandle_t* zh, pending_call& call);

/// The server that a handle is connected to.
[[nodiscard]] std::optional<server_address> peer_of(zhandle_t* zh);

/// The watcher of sessions, and no other's.
void on_session(zhandle_t* zh, int type, int state, const char* path, void* context);

[[nodiscard]] errc to_errc(int rc) noexcept;

}  // namespace zkr::transport
