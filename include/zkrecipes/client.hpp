#pragma once

/// @file
/// The ZooKeeper client. Start here.

#include "zkrecipes/client_options.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr {

/// A ZooKeeper client: open it with connect(), and then call get(), set(), create() or another of its zkr::operations.
///
/// It has one session at a time, and by default opens a new one when the session expires. A
/// client can be moved but not copied, and its destructor closes it. See docs/client/client.md for an introduction.
///
/// @par Thread safety
/// All member functions are thread-safe. Do not move or destroy a client while another thread uses that object.
/// @par Where handlers run
/// A handler runs on its executor, or inside a call that you made for it. No destructor starts one. These calls can run a handler:
/// - A blocking call of config_value or config_store runs your parser or validator on the calling thread, possibly while other handlers
///   run. If the client is destroyed meanwhile, the call may also run that configuration's observers.
/// - A call after the client's destruction runs its own handler, unless earlier handlers still wait in your executor.
/// - An operation of an empty or moved-from client runs its own handler, and so does an async_connect() that fails at once.
///
/// The library destroys a handler in the same places, or in the call that ends it, such as the destructor of its subscription. A handler
/// may therefore hold the last `shared_ptr` to the object that owns the client or the subscription.
/// @par In a forked child
/// - grant::held() is false, no token fires, operations fail with `closed`, and releases and destructors do nothing.
/// - The child's own client can commit transaction::only_while() with the parent's lock. With a grant of `lease_node`, that fails with
///   `ownership_lost`.
/// - Views keep their last data, and report `suspended` and `closed`.
/// - Connections, ports and file locks are closed, as on `exec`. Only libzookeeper's descriptors stay open.
/// - A zkr::server can only return its address. Start another on its port or directory only after the parent has exited.
/// - After `vfork` or a raw `clone`, only `exec` is allowed. A child of a library thread inherits its blocked signals, so use `posix_spawn`
///   there, with `POSIX_SPAWN_SETSIGMASK` and an empty mask.
class client : public operations {
 public:
  /// Creates a client and connects it to ZooKeeper.
  ///
  /// @param options Servers, timeouts, credentials and other settings.
  /// @param wait Timeout for establishing the first session (default: client_options::operation_timeout) and stop
  ///   token. It is ignored with start_mode::background.
  /// @par Errors
  /// - `invalid_argument`: an option is invalid, or the client has credentials but no client_options::default_acl. The
  ///   message names the option.
  /// - `resolve_failed`: none of the host names exists. The client retries after a temporary DNS failure.
  /// - `no_chroot`: the chroot does not exist.
  /// - `timed_out`: no session was established in time. The message says why the last attempt failed.
  /// - `cancelled`: a stop was requested.
  /// - `auth_failed`: a certificate or the credentials were rejected. The message gives the reason.
  /// - `unsupported`: TLS was requested, but the program is not linked with it. Or `close_on_crash` is set, and the
  ///   companion process cannot run; see docs/operating/failover.md.
  /// - `invalid_state`: another client has locked `session_file`.
  /// - `io_error`: `session_file` cannot be used, or the system lacks resources. libzookeeper can abort instead; see zkr::client_transport.
  /// @par Blocking
  /// The call blocks until there is a session, unless client_options::start is start_mode::background.
  [[nodiscard]] static result<client> connect(client_options options, call_options wait = {});
  /// Asynchronous form of connect(). `done` runs on the new client's executor, or inside this call if the options are
  /// rejected. With `close_on_crash`, the call waits a few milliseconds for the companion process to start.
  static void async_connect(client_options options, handler<client> done, call_options wait = {});

  /// Creates an empty client, whose operations fail with errc::closed.
  client() noexcept = default;
  /// Takes over another client's session and leaves that client empty.
  client(client&&) noexcept = default;
  /// Ends this client as the destructor does, then takes over the session of `other`. A handler of this client may be
  /// the last owner of this object. The session of `other` is then closed too.
  client& operator=(client&& other) noexcept;
  /// Closes the client as close() does, and waits for its callbacks on the library's threads. Afterwards, those threads run none of its
  /// callbacks, and it never calls an executor again. If a handler destroys the client, the remaining handlers run after that handler has
  /// returned. If a callback outlasts the wait (see client_options::close_timeout), the destructor reports `timed_out` to
  /// observer::on_background_error() and returns.
  ///
  /// Do not destroy a client in the callback of a grant's stop token, because the tokens of other clients wait meanwhile. In an observer,
  /// the destructor can deadlock, or return while callbacks are still running.
  ~client();

  /// Replaces the list of servers.
  ///
  /// The new servers must belong to the same ensemble, because the client keeps its session with its ephemeral znodes,
  /// watches and locks. If the current server is in the new list, the connection stays open. Otherwise the client
  /// disconnects as soon as no request is in flight, and new requests wait for the next connection.
  ///
  /// You do not need this function when only DNS records change. After a disconnect, the client resolves the host names
  /// again until it has reconnected.
  ///
  /// @param hosts A list in the format of client_options::hosts, but without a chroot. The chroot cannot be changed.
  /// @param wait Timeout (default: none) and stop token.
  /// @par Errors
  /// - `invalid_argument`, `resolve_failed` (no host has an address), `closed`, `would_deadlock`: the old list stays in effect.
  /// - `timed_out`, `cancelled`: the new list may still take effect.
  /// @par Blocking
  /// The call blocks while it resolves the host names.
  result<void> set_servers(const std::string& hosts, call_options wait = {});
  /// Asynchronous form of set_servers(). `done` runs on the client's executor. If calls overlap, it is unspecified which
  /// list stays in effect.
  void async_set_servers(std::string hosts, handler<void> done, call_options wait = {});

  /// Returns the ticket with which another process can resume this session (see client_options::resume).
  ///
  /// close() and the destructor close the session. It can be resumed only if this process exits without them, for
  /// example because it is killed or calls `_exit`, and only until the session times out. The next client with the same
  /// client_options::session_file closes it too.
  ///
  /// @par Errors
  /// - `session_lost`: the client has no session at the moment.
  /// - `invalid_state`: client_options::close_on_crash is set, which would close the session.
  /// - `closed`: the client is closed.
  [[nodiscard]] result<session_ticket> ticket() const;

  /// Allows recipes to use a resumed session.
  ///
  /// A resumed session may still own ephemeral znodes of the previous process, such as lock znodes and registrations.
  /// No recipe manages them any more, so they would block other clients for as long as the session lives. Recipes
  /// therefore fail with errc::invalid_state on a resumed session until you call this function. Call it after you have
  /// deleted those znodes or decided to keep them. It has no effect if the session was not resumed.
  void adopt_session() noexcept;

  /// Closes the session. All pending operations fail with errc::closed.
  ///
  /// The client first stores the checkpoints, tasks and results that recipes have accepted, for at most half of
  /// client_options::close_timeout. Pending operations can still succeed during that time.
  /// It also completes the deletions that recipes have begun, and puts back tasks that you have not received. Raise the
  /// timeout if a member has thousands of partitions. Work that is not stored in time fails, or goes to
  /// observer::on_background_error() if it has no handler. The destructor does the same.
  ///
  /// The function returns within client_options::close_timeout, and you may call it from any thread, including a
  /// callback. If a server responds in time, the session's ephemeral znodes are gone when it returns. A client that has
  /// such znodes tries the other servers if it has no connection, or if its server does not respond within a quarter
  /// of that time. Calling the function again has no effect. Other clients need the library's threads, so in the
  /// callback of a grant's stop token it waits for at most 100 ms, which lets its request leave, so you may exit afterwards. If several
  /// clients close there within a second, the later calls wait less. In an observer on a library thread, it only starts to close the session.
  void close() noexcept;
  /// Asynchronous form of close(). The client accepts no more calls when this one returns, and `done` runs on its executor when the
  /// connection has been closed too. `wait` limits only the wait for `done` (default: client_options::close_timeout).
  void async_close(handler<void> done, call_options wait = {});

 private:
  explicit client(operations all) noexcept : operations(std::move(all)) {}
  friend class client_access;
};

}  // namespace zkr
