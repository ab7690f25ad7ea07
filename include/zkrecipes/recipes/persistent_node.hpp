#pragma once

/// @file
/// A znode that is recreated for as long as a process runs.
///
/// See docs/recipes/persistent_node.md.

#include <memory>
#include <string>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/registration.hpp"

namespace zkr {

/// Selects what happens if the znode already exists and belongs to another live session.
enum class rival_node {
  wait,  ///< Wait until that znode is gone.
  /// Fail with `node_exists`, naming the other session. If this happens after the first success, the registration
  /// changes to presence::ended.
  fail,
};

/// Options for a persistent_node.
struct persistent_node_options {
  /// The path of the znode. Missing parents are created as persistent znodes.
  std::string path;
  std::string data = {};  ///< The initial data. You can change it with registration::set_data().
  /// Whether the znode is ephemeral or persistent. A persistent znode survives a crash, and several processes can
  /// maintain it together: each recreates it if it is missing, and the first one to stop deletes it. If a create loses
  /// its reply, the servers can apply it after that deletion. Only an ephemeral znode is then deleted again.
  create_mode mode = create_mode::ephemeral;
  rival_node rival = rival_node::wait;  ///< What to do if another session owns the znode.
  /// ACL for the znode. This client must be able to read and write the znode, and to delete it from its parent. If it
  /// is empty, client_options::default_acl is used.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// Keeps a znode in existence, recreating it in each new session and whenever another client deletes it.
///
/// This corresponds to Curator's `PersistentNode`, but it never adopts another session's ephemeral znode, which would
/// disappear with that session. It also waits for the server to delete a znode from an earlier session of this client.
/// If you call start() twice on one client, the second registration waits for the first. See docs/recipes/persistent_node.md.
///
/// If another client deletes the znode, the recipe recreates it within two round trips, provided that its parent still
/// exists. The znode is the same as that of Curator's `PersistentNode` in the modes `EPHEMERAL` and `PERSISTENT`,
/// without protection.
///
/// ZooKeeper can compare only versions. If another client replaces the znode with one of the same version just as this
/// process deletes or changes it, that write hits the replacement. If the write has lost its reply, this can happen for
/// as long as the session lives.
///
/// @par Thread safety
/// All member functions are thread-safe.
class persistent_node {
 public:
  /// Creates a handle for the znode. The constructor does not contact the server.
  persistent_node(operations client, persistent_node_options options);

  /// Creates the znode and maintains it from then on.
  ///
  /// @param wait Timeout for the first creation (default: no limit) and stop token.
  /// @return The registration. Destroying it deletes the znode. It may outlive this object.
  /// @par Errors
  /// - `timed_out`, `cancelled`: the znode, if it was created, is deleted in the background. A persistent znode that
  ///   existed before may have the new data.
  /// - `node_exists`: the option is rival_node::fail, and another session owns the znode. In ephemeral mode, a
  ///   persistent znode at the path or another registration of this client counts too.
  /// - `no_auth` or another error from the server: the server rejected a request. No znode is left behind.
  /// - `closed`, `invalid_path`, or `invalid_argument` for an unsupported mode.
  /// - `invalid_state`: the session was resumed and has not been adopted (see client::adopt_session()).
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  /// @par Cancellation
  /// You can cancel at any time. The znode is cleaned up even if the reply to its creation was lost.
  [[nodiscard]] result<registration> start(call_options wait = {});
  /// Asynchronous form of start(). `done` runs on the client's executor.
  void async_start(handler<registration> done, call_options wait = {});

 private:
  operations client_;
  persistent_node_options options_;
};

}  // namespace zkr
