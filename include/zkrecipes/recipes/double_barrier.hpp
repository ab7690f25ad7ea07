#pragma once

/// @file
/// A barrier with which a group of processes starts and finishes together.
///
/// See docs/recipes/barrier.md.

#include <cstdint>
#include <memory>
#include <string>

#include "zkrecipes/client.hpp"

namespace zkr {

/// Options for a double_barrier.
struct double_barrier_options {
  /// The parent znode of the members. If it is missing, it is created as a container, and its ancestors as persistent znodes.
  std::string path;
  /// How many members must enter before any of them proceeds. You must set it to at least 1, and to the same number for
  /// all members.
  int member_count = 0;
  /// The member's name. It must not be empty. Members with the same ID count once, so give each member its own ID, and
  /// keep it across restarts. A member that waits beside another znode with its ID reports `node_exists` to
  /// observer::on_background_error(). The ID is the data of the member's znode, so any client with the read permission
  /// can see it.
  std::string id;
  /// ACL for the members' znodes and the `ready` znode. It must give all members the read and write permissions. If
  /// it is empty, client_options::default_acl is used.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// Membership in a double barrier, from entering it until leaving it.
///
/// @par Thread safety
/// The class is not thread-safe. Use an object from one thread at a time.
class [[nodiscard]] barrier_member {
 public:
  /// Makes the compiler reject a temporary zkr::result of this type in a condition.
  using is_scoped_resource = void;

  /// Creates an empty object, which behaves as if it had left.
  barrier_member() noexcept;
  /// Takes over the membership of `other` and leaves it empty.
  barrier_member(barrier_member&& other) noexcept;
  /// Gives up this membership as the destructor does, and takes over that of `other`.
  barrier_member& operator=(barrier_member&& other) noexcept;
  barrier_member(const barrier_member&) = delete;
  barrier_member& operator=(const barrier_member&) = delete;
  /// If leave() was not called, deletes the member's znode in the background without waiting for the other members.
  ~barrier_member();

  /// Returns the path of the member's znode.
  [[nodiscard]] const std::string& path() const noexcept ZKRECIPES_LIFETIME_BOUND;

  /// Leaves the barrier, and waits until all members that were inside at the time of the call have left. A member whose
  /// session ends counts as having left.
  ///
  /// A lagging server may not yet know of a member that has just replaced a crashed one.
  ///
  /// If you replace members, always pass a timeout. By the time a replacement calls this function, the others may have
  /// left, and one of them may already have entered for the next round. The two then wait for each other.
  ///
  /// @param wait Timeout (default: no limit) and stop token.
  /// @par Errors
  /// - `timed_out`, `cancelled`, with outcome::unknown: the znode is deleted in the background, so the others do not
  ///   wait for this member.
  /// - `ownership_lost`: leave() was already called, or the session ended or the znode was deleted before this call.
  ///   The others have not waited for this member.
  /// - `session_lost`: the session ended during the call. This member has left, but others may still be inside.
  /// - `data_inconsistency`: the barrier has a persistent child other than `ready`, which would never leave.
  /// - `closed`, `no_auth`.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  /// @par Cancellation
  /// You can cancel at any time.
  result<void> leave(call_options wait = {});
  /// Asynchronous form of leave(). `done` runs on the client's executor.
  void async_leave(handler<void> done, call_options wait = {});

 private:
  friend class double_barrier;
  struct place;
  explicit barrier_member(std::unique_ptr<place> where) noexcept;
  std::unique_ptr<place> where_;
};

/// Lets a fixed number of processes start a computation together and finish it together.
///
/// The layout is that of Curator's `DistributedDoubleBarrier`: an ephemeral znode with a unique name for each member, and
/// a `ready` znode once all have entered. A `ready` znode left over from a round whose members all crashed is
/// recognized as stale and lets no member through. See docs/recipes/barrier.md.
///
/// Every ephemeral child stands for a member, including that of a crashed member until its session expires. Members of
/// Curator count every child except `ready`. If such a member arrives last, it can open the barrier for a restarted
/// member's two znodes, or for a persistent child.
///
/// @par Thread safety
/// All member functions are thread-safe. Concurrent calls of enter() have the same ID, and so count as one member.
class double_barrier {
 public:
  /// Creates a handle for the barrier. The constructor does not contact the server.
  double_barrier(operations client, double_barrier_options options);

  /// Enters the barrier and waits until `member_count` members have entered. If the session expires, the member enters
  /// again in the next one.
  ///
  /// A process that arrives while a round is in progress, for example to replace a crashed member, may proceed
  /// immediately.
  ///
  /// If only replacements are left inside, it may have to wait for `member_count` members, as for a new round. If all
  /// members of a round crash, a process that enters counts as a replacement until their sessions have expired.
  ///
  /// @param wait Timeout (default: no limit) and stop token.
  /// @return The membership, with which you leave the barrier.
  /// @par Errors
  /// - `timed_out`, `cancelled`: the member's znode is deleted in the background.
  /// - `no_auth` or another error from the server: the server rejected a request. No znode is left behind.
  /// - `data_inconsistency`: the barrier has a persistent child other than `ready`, which would count as a member.
  /// - `closed`, `invalid_path`, or `invalid_argument` if `member_count` or `id` is missing.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  /// @par Cancellation
  /// You can cancel at any time. The znode is cleaned up even if the reply to its creation was lost.
  [[nodiscard]] result<barrier_member> enter(call_options wait = {});
  /// Asynchronous form of enter(). `done` runs on the client's executor.
  void async_enter(handler<barrier_member> done, call_options wait = {});

 private:
  operations client_;
  double_barrier_options options_;
};

}  // namespace zkr
