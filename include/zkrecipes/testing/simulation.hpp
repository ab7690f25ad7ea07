#pragma once

/// @file
/// Deterministic simulation of clients and servers in virtual time.
///
/// See docs/client/testing.md.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/server_compatibility.hpp"
#include "zkrecipes/testing/cut_way.hpp"

namespace zkr::testing {

/// Options for a simulation.
struct simulation_options {
  std::uint64_t seed = 1;  ///< The random seed. The same seed and the same calls produce the same history.
  /// The number of servers, from 1 to 7. One server runs standalone, and several form an ensemble that starts with an
  /// election.
  std::size_t servers = 1;
  /// ZooKeeper's `syncLimit`: the ticks for which a leader and a follower tolerate each other's silence. It must be at
  /// least 1.
  std::size_t sync_limit = 5;
  /// ZooKeeper's `tickTime`. By default, session timeouts range from 2 to 20 ticks.
  /// A session expires at most one tick late, or one and a half ticks on an ensemble.
  duration tick_time = std::chrono::milliseconds(500);
  /// The minimum one-way network latency. Messages on a connection stay in order.
  duration least_latency = std::chrono::microseconds(200);
  /// The maximum one-way network latency.
  duration most_latency = std::chrono::milliseconds(2);
  /// The percentage of cancelled timers that still fire within 20 ms, from 0 to 100. It models a timer that is
  /// cancelled just as its thread is about to run it.
  int late_cancels = 0;
  /// The `myid` of the first server; the others count up from it, to at most 254. It is the top byte of session IDs, which
  /// are negative from 128 on.
  std::int32_t first_server_id = 1;
  /// The number of the first ephemeral sequential child of every znode. If it is not 0, the counters end as Apache's do:
  /// at 2147483647, which every later create gets, except that overlapping creates get -2147483648, -2147483647 and so on.
  std::int32_t first_sequence = 0;
  /// The server profile: which version of Apache ZooKeeper or ClickHouse Keeper the servers imitate towards clients.
  server_compatibility compatibility = server_compatibility::apache_3_8;
  /// The profiles of the first servers of an ensemble, if they differ from `compatibility`, as during a rolling upgrade.
  /// Do not mix Apache ZooKeeper with ClickHouse Keeper.
  std::vector<server_compatibility> mixed_versions = {};
  /// If true, each client knows a single address. It forwards each connection to one of the client's servers at random,
  /// like a load balancer without health checks.
  bool load_balancer = false;
  /// The users that the servers accept in a SASL DIGEST-MD5 login; see client_options::login. ClickHouse Keeper has no
  /// SASL.
  std::vector<login_options> users = {};
  /// The credentials, as `user:password`, with which the scheme "digest" makes a client the super user, who passes every
  /// ACL. If it is empty, there is no super user.
  std::string super_user = {};
  /// ZooKeeper's `minSessionTimeout`. If it is set, clients check a short session timeout against the tick.
  time_limit min_session_timeout = std::nullopt;
  /// ZooKeeper's `maxSessionTimeout`.
  time_limit max_session_timeout = std::nullopt;
  /// How many of the `servers` are observers, which do not vote. They are the last ones. At least one server must vote.
  std::size_t observers = 0;
  /// The bandwidth of each connection of a client, in each direction. If it is 0, there is no limit.
  std::size_t bytes_per_second = 0;
  /// If true, the observers follow a follower instead of the leader, as with ZooKeeper's `observerMasterPort`. At least two
  /// servers must vote.
  bool observer_masters = false;
  /// ZooKeeper's `multiRead.maxOps`: the maximum number of reads in one request. With 0, there is no limit.
  std::size_t max_multi_read_ops = 1000;
};

/// How the SASL logins of a simulated process fail. The handshake comes first, and has already renewed the session.
enum class login_failure : std::uint8_t {
  none,         ///< Logins succeed.
  interrupted,  ///< The connection closes during the login, as it does if the client has no Kerberos ticket.
  rejected      ///< The server rejects the password.
};

/// Runs servers and client processes on one thread in virtual time. It uses the real client, recipes and server
/// database over a simulated network, without sockets, threads or a real clock.
///
/// Several servers model an Apache ZooKeeper 3.8 ensemble as its clients see it:
/// - Each server applies the same transactions at its own pace, and answers reads and pings itself.
/// - The leader orders writes, commits those that a quorum has logged, and expires sessions. It learns of the
///   followers' client activity from their replies to its pings, twice per tick.
/// - A follower that has not heard from the leader for `sync_limit` ticks closes its client connections and starts an
///   election. So does a leader that has had no quorum for that long, plus up to one tick. Until then, they serve their
///   current data.
/// - The leader accepts a session's writes only from the server that passed on its latest handshake, even an abandoned one.
/// - A new leader restarts the timeouts of all sessions.
/// - The winner of an election follows Apache's rule (the highest epoch, then zxid, then server number, within a
///   connected quorum), but the election protocol itself is not simulated.
///
/// Only asynchronous calls work, and blocking ones fail with `would_deadlock`. Clients start with
/// start_mode::background. Time advances only in run_for() and run_until(). The simulation must outlive its clients.
/// See docs/client/testing.md.
///
/// @par Thread safety
/// The class is not thread-safe. Use a simulation and its clients from one thread.
class simulation {
 public:
  /// Creates a simulation with running servers and no processes.
  explicit simulation(simulation_options options = {});
  simulation(const simulation&) = delete;
  simulation& operator=(const simulation&) = delete;
  ~simulation();

  /// A simulated process. Its clients crash, pause and lose the network together.
  class process {
   public:
    virtual ~process() = default;
    /// Creates a client in this process. The simulation overrides the options `hosts`, `start` and `runtime`, and
    /// ignores `session_file`. With `close_on_crash`, a simulated companion closes the session after crash(). The
    /// client tries the servers in an order that depends on the seed.
    [[nodiscard]] virtual result<client> connect(client_options options = {}) = 0;
    /// Restricts the clients created from now on to the given servers. The list needs at least one number below
    /// simulation::server_count(). By default, clients use all servers.
    virtual void use_servers(std::vector<std::size_t> servers) = 0;

    /// Kills the process, like `kill -9`. Its connections close, and none of its code runs again. A pending call never
    /// completes, and its handler is destroyed with the simulation at the latest.
    virtual void crash() = 0;
    /// Replaces the process with a new one on the same host, killing it first if necessary. Network cuts stay in
    /// effect. Call connect() again to get a client.
    virtual void restart() = 0;
    /// Pauses the process, like SIGSTOP. Its clock keeps running, its connections stay open, and incoming messages
    /// wait.
    virtual void pause() = 0;
    /// Resumes the process. Pending timers and messages are handled immediately, in an order that depends on the seed.
    virtual void resume() = 0;

    /// Silently disconnects the process from the network in both directions. heal() delivers what was sent in the
    /// meantime.
    virtual void cut() = 0;
    /// Cuts the traffic to one server (`there`), from it (`back`), or both. Cuts are cumulative.
    virtual void cut(std::size_t server, cut_way lost = cut_way::both) = 0;
    /// Makes a server refuse new connections from this process, or accept them again.
    virtual void refuse(std::size_t server, bool on) = 0;
    /// Removes all network cuts of this process.
    virtual void heal() = 0;

    /// Sets the speed of the process's clock, which must be greater than 0. For example, 1.05 is 5% fast. It takes
    /// effect when the process starts, so call it before the first connect() or before restart().
    virtual void set_clock_rate(double rate) = 0;
    /// Returns the server of the process's newest connection, or `std::nullopt` if it has none.
    [[nodiscard]] virtual std::optional<std::size_t> server() const = 0;

   protected:
    process() = default;
    process(const process&) = default;
    process& operator=(const process&) = default;
  };
  /// Adds a process. The reference is valid for as long as the simulation exists.
  [[nodiscard]] process& add_process();

  /// Returns the current virtual time.
  [[nodiscard]] time_point now() const noexcept;
  /// Advances virtual time by `span`, and runs everything that becomes due.
  void run_for(duration span);
  /// Advances virtual time until `condition` is true, checking it after every event.
  ///
  /// @return False if the condition is still false after `limit`.
  [[nodiscard]] bool run_until(const std::function<bool()>& condition, duration limit = std::chrono::minutes(1));

  // ---- Wall clocks ----

  /// Returns the true time of day, which starts at 2023-11-14 22:13:20 UTC. Each host and each server has a wall clock of
  /// its own, which shows this time until you step it.
  [[nodiscard]] std::chrono::sys_time<std::chrono::milliseconds> wall_time() const noexcept;
  /// Sets the wall clock of a process's host forward, or back if `by` is negative. Steps add up, and survive
  /// process::restart(). They do not affect timers, timeouts or leases.
  void step_clock(process& whom, duration by);
  /// Like step_clock(), for a server. The clock of the ZooKeeper leader sets `ctime` and `mtime` and ages TTL znodes, so
  /// these times also jump when a server with another clock becomes the leader.
  void step_server_clock(std::size_t server, duration by);

  // ---- Servers ----

  /// Returns the number of servers. They are numbered from 0.
  [[nodiscard]] std::size_t server_count() const noexcept;
  /// Kills a server, like `kill -9`. Its connections close and new ones are refused. Its data is kept.
  void kill_server(std::size_t server);
  /// Restarts a server that was killed.
  void start_server(std::size_t server);
  /// Pauses a server, like SIGSTOP. Connections stay open and new ones are accepted, but it does not respond.
  void pause_server(std::size_t server);
  /// Resumes a paused server, which then handles the messages that have arrived.
  void resume_server(std::size_t server);
  /// Saves the znodes and sessions that the most up-to-date server has now, as a backup would.
  ///
  /// @return A number for restore_snapshot().
  [[nodiscard]] std::size_t take_snapshot();
  /// Restarts all servers with the data of a snapshot. A server that was killed stays down.
  ///
  /// The servers begin a new epoch, as an Apache ensemble does, so they accept every client. The sessions of the
  /// snapshot get their whole timeouts again, and have their former ephemeral znodes. Younger sessions have expired.
  void restore_snapshot(std::size_t snapshot);

  // ---- Ensembles ----

  /// Returns the current leader, or `std::nullopt` if there is none. If a deposed leader has not stepped down yet, it
  /// returns the newer one. For a standalone server, it returns 0.
  [[nodiscard]] std::optional<std::size_t> leader() const;
  /// Returns true if the server believes that it is part of a quorum, and therefore serves clients.
  [[nodiscard]] bool serves(std::size_t server) const;
  /// Cuts the traffic from `one` to `other` (`there`), the reverse (`back`), or both. Connections stay open, and
  /// heal_servers() delivers what was sent in the meantime. Cuts are cumulative.
  void cut_servers(std::size_t one, std::size_t other, cut_way lost = cut_way::both);
  /// Partitions a server from all other servers. Clients can still reach it.
  void isolate_server(std::size_t server);
  /// Removes all cuts between servers.
  void heal_servers();
  /// Makes a server apply and acknowledge commits with a delay, so that its reads are stale. A delay of 0 ends the lag.
  void lag_server(std::size_t server, duration by);
  /// Makes a server reject requests with `throttled`, as an overloaded server does, or stops that. Pings and requests
  /// to close a session are not affected.
  void throttle_server(std::size_t server, bool on);
  /// Sets a server's maximum session timeout (`maxSessionTimeout`). It also applies to existing sessions that reconnect
  /// to that server. 0 restores the default of 20 ticks.
  void limit_sessions(std::size_t server, duration longest);

  // ---- Request and session faults ----

  /// Lets `skip` requests of a process pass. The next one is applied, but the connection is lost before its reply.
  void lose_next_reply(process& whom, std::size_t skip = 0);
  /// Lets `skip` requests of a process pass. The next one is lost with the connection before it reaches the server.
  void lose_next_request(process& whom, std::size_t skip = 0);
  /// Lets `skip` requests of a process pass. The server rejects the next `count` requests with `throttled`. Pings, logins
  /// and requests to close a session are never rejected, and do not count.
  void throttle_requests(process& whom, std::size_t count = 1, std::size_t skip = 0);
  /// Drops everything that the servers send to a process, or stops that. The process can still connect, and its
  /// handshakes and requests are applied. A connection that has lost a reply stays silent.
  void drop_replies(process& whom, bool on);
  /// Holds up the handlers of a process as a handler that is stuck would, or lets them run again. The library's own work
  /// goes on. It does not affect a client that has client_options::callback_executor.
  void block_handlers(process& whom, bool on);
  /// Makes the logins of a process fail from now on. It affects new connections of clients that have
  /// client_options::login; see simulation_options::users.
  void fail_logins(process& whom, login_failure how);
  /// Closes all connections of a process. Its sessions stay alive.
  void drop_connections(process& whom);
  /// Expires all connected sessions of a process immediately.
  void expire_sessions(process& whom);
  /// Restarts a standalone server immediately, without any data. It has no effect on an ensemble.
  void restart_server_empty();

  /// Returns a counter that increases whenever a server learns that a session has expired.
  [[nodiscard]] std::size_t expirations() const;
  /// Returns true if a session is alive. In an ensemble, it asks the most up-to-date server.
  [[nodiscard]] bool has_session(std::int64_t id) const;
  /// The shortest timeout to which limit_sessions() has cut a session that reconnected, whether or not its client received
  /// the reply. It is empty if that has not happened.
  [[nodiscard]] std::optional<duration> shortened_timeout(std::int64_t session) const;

  /// Returns the highest number of connections that watch any one znode whose path starts with `prefix`.
  [[nodiscard]] std::size_t most_watchers(std::string_view prefix) const;
  /// Returns the path of each data watch and child watch on any server.
  [[nodiscard]] std::vector<std::string> watches() const;
  /// Sets the number that the next sequential child of a znode gets. It works only with a standalone server.
  ///
  /// @return False if the znode does not exist.
  bool set_next_sequence(std::string_view path, std::int32_t number);
  /// Rewrites a znode with its current data and the given version, which stands for any number of writes. After 2^32
  /// writes, a version passes through -1. The write fires watches, and an ensemble commits it like any other.
  ///
  /// @return False if the znode does not exist, or if no server can accept a write now.
  bool set_version(std::string_view path, std::int32_t version);
  /// Returns the sorted paths that start with `prefix`. In an ensemble, it asks the most up-to-date server.
  [[nodiscard]] std::vector<std::string> nodes(std::string_view prefix = "/") const;
  /// Returns a znode's data and metadata from the same server as nodes(), or `std::nullopt` if it does not exist.
  [[nodiscard]] std::optional<node> find(std::string_view path) const;
  /// Returns the zxid of the last transaction that the same server as in nodes() has applied.
  [[nodiscard]] std::int64_t last_zxid() const;
  /// Like nodes(), but asks a specific server.
  [[nodiscard]] std::vector<std::string> nodes_of(std::size_t server, std::string_view prefix = "/") const;

 private:
  class world;
  std::unique_ptr<world> world_;
};

}  // namespace zkr::testing
