#pragma once

/// @file
/// Running a real Apache ZooKeeper ensemble in tests, and querying the status of servers.
///
/// See docs/client/testing.md.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/result.hpp"
#include "zkrecipes/testing/cut_way.hpp"

namespace zkr::testing {

/// The role of a ZooKeeper server in its ensemble.
enum class member_role {
  unreachable,  ///< No server responds at the address.
  not_serving,  ///< The server is running, but is not part of a quorum and serves no clients.
  unknown,      ///< The server responds, but its `4lw.commands.whitelist` does not allow `srvr`.
  standalone,   ///< The server runs without an ensemble.
  leader,       ///< The server is the ZooKeeper leader.
  follower,     ///< The server is a voting follower.
  observer,     ///< The server is an observer, which does not vote.
};
/// Returns the name of a role, for display.
[[nodiscard]] const char* to_string(member_role role) noexcept;

/// A server's status, from the four-letter command `srvr`.
struct member_status {
  std::string address;                          ///< The address that was queried, such as `127.0.0.1:2181`.
  member_role role = member_role::unreachable;  ///< The server's role.
  std::string problem = {};                     ///< The reason, if the role is `unreachable` or `unknown`.
  std::string version = {};                     ///< The ZooKeeper version, such as "3.8.0".
  std::int64_t zxid = 0;        ///< The last zxid that the server applied. Its upper 32 bits are the leader's epoch.
  std::size_t connections = 0;  ///< The number of client connections, not counting this query.
  std::size_t nodes = 0;        ///< The number of znodes.
  bool votes = true;  ///< False if the server is known to be an observer, even though it does not report that role.
};

/// Queries the status of one server on its client port. The call blocks for at most `timeout`, including the time to
/// resolve the host name.
[[nodiscard]] member_status ask_member(const std::string& host, std::uint16_t port,
                                       std::chrono::milliseconds timeout = std::chrono::seconds(2));

/// A summary of the statuses of all servers in an ensemble.
struct quorum_status {
  /// The index of the leader or of a standalone server, if there is one.
  std::optional<std::size_t> leader = std::nullopt;
  std::size_t serving = 0;  ///< The number of servers that serve clients, including the leader.
  /// The number of leaders. It exceeds 1 only briefly, until a partitioned leader steps down.
  std::size_t leaders = 0;
  std::size_t voters = 0;          ///< The number of voting servers. A quorum is more than half of them.
  std::size_t serving_voters = 0;  ///< The number of voting servers that serve clients.

  /// Returns true if there is exactly one leader and all `members` servers serve clients.
  [[nodiscard]] bool complete(std::size_t members) const noexcept { return leaders == 1 && serving == members; }
};
/// Summarizes the statuses of an ensemble's servers.
[[nodiscard]] quorum_status judge(const std::vector<member_status>& members) noexcept;

/// Selects how the servers of an apache_ensemble are networked.
enum class ensemble_links {
  loopback,  ///< All servers use this machine's loopback interface.
  separate   ///< Each server has its own network namespace, so that tests can partition them.
};

/// Options for an apache_ensemble.
struct ensemble_options {
  /// The number of servers, from 1 to 9. Even a single server runs in quorum mode, with elections.
  std::size_t members = 3;
  std::chrono::milliseconds tick_time{500};  ///< ZooKeeper's `tickTime`.
  /// `initLimit`: the ticks that a follower has to connect and synchronize with the leader.
  std::size_t init_limit = 10;
  std::size_t sync_limit = 5;  ///< `syncLimit`: the ticks for which a follower may be silent or lag behind.
  /// The directory for the servers' files. If it is empty, a temporary directory is used and deleted at the end.
  std::string folder = {};
  /// How the servers are networked. `separate` needs the privilege to create network namespaces (see
  /// apache_ensemble::can_partition()).
  ensemble_links links = ensemble_links::loopback;
};

/// Runs an ensemble of real Apache ZooKeeper servers as local processes, for testing failover and partitions.
///
/// It needs Java, and runs the Debian package `zookeeper` unless the environment variable `ZKRECIPES_ZOOKEEPER` names the
/// directory of an unpacked release or a classpath. The servers listen on free ports of 127.0.1.1,
/// 127.0.1.2 and so on, or in their own network namespaces with ensemble_links::separate. You can kill, pause,
/// partition and restart them, and they are stopped when this object is destroyed. Servers are numbered from 0.
///
/// A cut link drops packets silently in one or both directions. Connections stay open, and continue after heal() when
/// TCP retransmits, which can take as long as the cut lasted.
///
/// @par Thread safety
/// The class is not thread-safe. Use an object from one thread at a time.
class apache_ensemble {
 public:
  /// Returns true if Java and the ZooKeeper server are installed.
  [[nodiscard]] static bool installed();

  /// Returns true if this process can create network namespaces. That usually needs root and the Debian package
  /// `iproute2`.
  [[nodiscard]] static bool can_partition();

  /// Starts the servers and waits until all of them serve clients.
  ///
  /// @par Errors
  /// - `invalid_argument`: an option is out of range.
  /// - `io_error`: a file, process or network could not be set up.
  /// - `timed_out`: the servers did not start serving within a minute. The message names their log files.
  [[nodiscard]] static result<apache_ensemble> start(const ensemble_options& options = {});

  /// Takes over a running ensemble.
  apache_ensemble(apache_ensemble&& other) noexcept;
  /// Stops these servers, then takes over the other ensemble.
  apache_ensemble& operator=(apache_ensemble&& other) noexcept;
  /// Stops all servers.
  ~apache_ensemble();

  /// Returns the number of servers.
  [[nodiscard]] std::size_t size() const noexcept;
  /// Returns a connection string that lists all servers.
  [[nodiscard]] std::string connect_string() const;
  /// Returns a connection string for one server, numbered from 0.
  [[nodiscard]] std::string connect_string(std::size_t member) const;

  /// Queries the status of every server.
  [[nodiscard]] std::vector<member_status> status() const;
  /// Waits until there is a leader and all running, unpaused servers serve clients.
  ///
  /// @return False if that does not happen in time.
  [[nodiscard]] bool wait_until_serving(std::chrono::milliseconds within = std::chrono::seconds(60)) const;
  /// Returns the number of the current leader, if there is one.
  [[nodiscard]] std::optional<std::size_t> leader() const;

  /// Kills a server with SIGKILL. Its data is kept.
  void kill(std::size_t member);
  /// Pauses a server with SIGSTOP. Its connections stay open, but it does not respond.
  void pause(std::size_t member);
  /// Resumes a paused server with SIGCONT.
  void resume(std::size_t member);
  /// Starts a server that is not running. It does not wait until the server serves clients.
  [[nodiscard]] result<void> restart(std::size_t member);

  // ---- Network partitions ----

  /// Cuts the link between two servers.
  ///
  /// @par Errors
  /// - `unsupported`: the ensemble does not use ensemble_links::separate.
  /// - `io_error`: the network could not be changed.
  [[nodiscard]] result<void> cut(std::size_t one, std::size_t other, cut_way lost = cut_way::both);
  /// Cuts the links between one server and all others. Clients can still reach it. Errors are the same as for cut().
  [[nodiscard]] result<void> isolate(std::size_t member);
  /// Returns a connection string for a server's second address (its gate), which cut_gate() can disconnect. Without
  /// ensemble_links::separate, it is the server's only address.
  [[nodiscard]] std::string gate_string(std::size_t member) const;
  /// Cuts the link between a server and the clients that use its gate. cut_way::there drops what the clients send.
  /// Errors are the same as for cut().
  [[nodiscard]] result<void> cut_gate(std::size_t member, cut_way lost = cut_way::both);
  /// Restores all links. Errors are the same as for cut().
  [[nodiscard]] result<void> heal();

 private:
  struct impl;
  explicit apache_ensemble(std::unique_ptr<impl> state) noexcept;
  std::unique_ptr<impl> impl_;
};

}  // namespace zkr::testing
