#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "testing/sim_host.hpp"
#include "testing/sim_server.hpp"
#include "testing/sim_standalone_server.hpp"
#include "testing/sim_world.hpp"
#include "transport/addresses/background_resolver.hpp"
#include "zkrecipes/testing/cut_way.hpp"

namespace zkr::testing {

/// Models DNS for the simulated servers: their host names and addresses, and another ensemble that inherits their old
/// addresses.
class sim_names {
 public:
  /// `has_output` is called when the other ensemble has something to send.
  sim_names(sim_world& world, std::size_t servers, std::function<void()> has_output);

  // A server's former address leads to one of these two. sim_network must add them after the real servers, in this order.
  [[nodiscard]] sim_server& other_ensemble() noexcept { return other_ensemble_; }
  [[nodiscard]] sim_server& closed_port() noexcept { return closed_port_; }

  [[nodiscard]] static std::string host_list(const std::vector<std::size_t>& servers);
  /// Resolves the names in simulated time.
  void look_up(const std::vector<transport::server_name>& servers,
               std::function<void(const transport::lookup_progress&)> report);
  /// Returns the number under which the network knows the server at `ip`.
  [[nodiscard]] std::size_t route(const sim_host& from, const std::string& ip) const;

  /// Gives a server a new address, and its old one to the other ensemble. DNS is stale until publish().
  void move(std::size_t server);
  void publish() { records_ = addresses_; }
  [[nodiscard]] bool is_foreign(std::int64_t session) const;

  std::optional<std::size_t> first_failing;  ///< The lookups of this server and of all later ones fail temporarily.
  duration delay = {};                       ///< It is added to the round trip of each lookup.

 private:
  [[nodiscard]] std::string new_address();

  sim_world& world_;
  std::size_t addresses_used_ = 0;
  std::vector<std::string> addresses_;  ///< Indexed by server.
  std::vector<std::string> records_;    ///< The DNS records, indexed by server.
  sim_standalone_server other_ensemble_;
  sim_standalone_server closed_port_;
};

/// The client's end of a simulated connection.
class sim_peer {
 public:
  virtual ~sim_peer() = default;
  virtual void on_open() = 0;
  virtual void on_frame(std::string_view frame) = 0;
  virtual void on_close() = 0;

 protected:
  sim_peer() = default;
  sim_peer(const sim_peer&) = default;
  sim_peer& operator=(const sim_peer&) = default;
};

/// The links between processes and servers, with latency, loss and partitions. A link delivers its messages in order.
class sim_network {
 public:
  explicit sim_network(sim_world& world) : world_(world) {}
  [[nodiscard]] duration tick_time() const noexcept { return world_.rules.tick_time; }

  /// Servers are numbered from 0 in the order in which they are added. They must outlive the last call on the network.
  void add(sim_server& one) { servers_.push_back({&one, {}}); }

  [[nodiscard]] sim_server& server(std::size_t which) const { return *servers_.at(which).server; }

  /// Clients that connect from now on use host names. Call it once, after the servers have been added.
  sim_names& use_names() {
    names_ = std::make_unique<sim_names>(world_, servers_.size(), [this, next = servers_.size()] { collect(next); });
    add(names_->other_ensemble());
    add(names_->closed_port());
    return *names_;
  }
  /// Returns null before use_names().
  [[nodiscard]] sim_names* names() const noexcept { return names_.get(); }

  using link = std::uint64_t;  ///< Identifies a connection, and is never reused.

  /// Opens a connection. `to` is notified asynchronously, until it is destroyed or close() is called.
  link open(const std::shared_ptr<sim_host>& from, std::size_t server, std::weak_ptr<sim_peer> to);
  /// Sends one frame (without its length).
  void send(link on, std::string frame);
  /// Closes the client's end. The client gets no further notifications.
  void close(link on);

  /// Closes all connections of a host at both ends.
  void drop(const sim_host& whose);
  /// Delivers the messages that were held back while the host was partitioned or paused.
  void healed(const sim_host& whose);
  /// Expires the host's connected sessions.
  void expire(const sim_host& whose);
  /// The server of the host's newest connection that is accepted and not yet closed.
  [[nodiscard]] std::optional<std::size_t> server_of(const sim_host& whom) const;

  /// Sends a server's pending output, and closes the connections that it is closing.
  void collect(std::size_t server);
  /// Delivers the messages that were held back while the server was paused.
  void resumed(std::size_t server);
  /// Forgets all connections of a server whose processor has been replaced.
  void forget_all(std::size_t server);

 private:
  struct message {
    std::string frame = {};
    bool close = false;
    time_point due = {};
  };
  struct connection {
    std::shared_ptr<sim_host> host;
    std::weak_ptr<sim_peer> peer;
    std::size_t server = 0;
    backend::connection_id at_server = 0;  ///< 0 until the server accepts it, and after the server closes it.
    bool greeted = false;                  ///< The handshake has reached the server.
    bool closed_by_client = false;
    bool has_gap = false;  ///< A frame to the client was dropped, so no later one can arrive.
    /// The reply with this xid is dropped, and the connection is closed.
    std::optional<std::string> lost_xid = std::nullopt;
    std::deque<message> to_server = {};
    std::deque<message> to_client = {};
  };
  struct endpoint {
    sim_server* server;
    std::map<backend::connection_id, link> links;
  };
  using direction = std::deque<message> connection::*;

  [[nodiscard]] time_point arrival(const std::deque<message>& behind);
  [[nodiscard]] bool held_back(const connection& on, direction way) const;
  void post(link on, direction way, message what);
  void arrive(link on, direction way);
  void at_server(link on, connection& way, const message& what);
  void deliver_request(connection& way, const std::string& frame);
  void at_client(link on, connection& way, const message& what);
  void accept(link on, connection& way);
  void arrive_all(const std::vector<link>& which);

  sim_world& world_;
  std::vector<endpoint> servers_;
  std::map<link, connection> links_;
  link last_link_ = 0;
  std::unique_ptr<sim_names> names_;
};

}  // namespace zkr::testing
