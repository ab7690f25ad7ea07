#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "server/requests/processor.hpp"
#include "testing/sim_quorum.hpp"

namespace zkr::testing {

/// The part of sim_member that sim_leader uses.
class sim_leader_host : public sim_server {
 public:
  [[nodiscard]] virtual std::size_t id() const noexcept = 0;
  [[nodiscard]] virtual const sim_log& log() const noexcept = 0;
  [[nodiscard]] virtual std::int64_t last_zxid() const noexcept = 0;
  virtual void leave() = 0;
  virtual void append(std::shared_ptr<const sim_entry> entry) = 0;
  virtual void later(time_point at, unique_function<void()> work) = 0;
  virtual void commit(std::int64_t zxid) = 0;
  virtual void begin_serving(std::int64_t epoch) = 0;
  virtual void answer(backend::connection_id to, std::string frame) = 0;
  virtual void admit(backend::connection_id which, backend::session_id session) = 0;
  virtual void reject(backend::connection_id which) = 0;
};

/// A server's leadership, from its election until it steps down. It turns requests into transactions, proposes them,
/// commits those that a quorum has, and expires sessions.
///
/// It checks requests with its own processor, which is ahead of the committed state. That processor has one connection
/// for each client connection to any server.
///
/// As in Apache ZooKeeper, the owner of a session is a server, and not a connection. Every handshake sets the owner at
/// once, and a write is accepted if its server is the owner when the write leaves the queue.
class sim_leader final : private backend::journal {
 public:
  sim_leader(sim_quorum& of, sim_world& world, sim_leader_host& self, std::int64_t epoch);
  sim_leader(const sim_leader&) = delete;
  sim_leader& operator=(const sim_leader&) = delete;
  ~sim_leader() override;

  [[nodiscard]] std::int64_t epoch() const noexcept { return epoch_; }
  /// Whether a server in the LOOKING state may follow this leader.
  [[nodiscard]] bool takes_followers() const noexcept { return !established_ || has_quorum(); }
  void on_message(std::size_t from, sim_message& what);

  // These functions serve the leader's own clients and the clients of its followers.
  void handshake(std::size_t member, backend::connection_id from, const std::string& frame);
  void request(std::size_t member, backend::connection_id from, const std::string& frame);
  [[nodiscard]] bool touch(backend::session_id which, duration timeout);
  /// Whether a server other than `owner` owns the session.
  [[nodiscard]] bool has_moved(backend::session_id which, std::size_t owner) const;
  /// See sim_ensemble::occupy_leader().
  void occupy(duration span);
  void expire(backend::session_id which);
  /// See simulation::set_version().
  bool set_version(std::string_view path, std::int32_t version);

 private:
  struct follower {
    std::uint64_t stream = 0;
    std::size_t via = 0;       ///< The server itself, or the follower that relays its messages.
    bool has_history = false;  ///< The leader has sent it the history.
    std::int64_t acked = -1;   ///< -1 until it has acknowledged the history.
    std::int64_t last_tick = 0;
    time_point waits_since;  ///< When the wait for its oldest missing acknowledgement began.
  };
  struct waiting_sync {
    std::int64_t zxid;
    std::size_t member;
    backend::connection_id connection;
  };
  struct client_connection {
    backend::connection_id at_desk = 0;
    backend::session_id session = 0;
    std::size_t owner = 0;  ///< The server from which the leader receives its requests.
    std::string handshake = {};
    std::vector<std::string> credentials = {};  ///< Its `auth` requests.
  };
  struct queued_request {
    std::size_t member;
    backend::connection_id connection;
    std::string frame;
  };
  using desk_key = std::pair<std::size_t, backend::connection_id>;

  void append(const backend::transaction& what) override;
  void submit() override {}
  [[nodiscard]] std::int64_t durable() const noexcept override { return INT64_MAX; }

  void take(std::size_t member, std::size_t via, std::uint64_t stream);
  void drop(std::size_t member);
  void establish();
  void loop();
  [[nodiscard]] bool has_quorum() const noexcept;
  [[nodiscard]] bool is_alive(backend::session_id which) const;
  void decide(std::size_t member, backend::connection_id from, const std::string& frame);
  void reopen(client_connection& which);
  void refuse(std::size_t member, backend::connection_id from, const std::string& frame);
  void end_sessions();
  void publish();
  void advance();
  void answer(std::size_t member, backend::connection_id to, std::string frame);
  void send(std::size_t member, sim_message what);
  void arm_expiry();

  sim_quorum& of_;
  sim_world& world_;
  sim_leader_host& self_;
  const std::int64_t epoch_;
  const time_point began_;
  bool established_ = false;
  std::int64_t committed_ = 0;
  std::int64_t half_ticks_ = 0;
  std::map<std::size_t, follower> followers_;
  std::unique_ptr<backend::processor> processor_;  ///< The leader's own processor. It exists once a quorum follows.
  std::map<desk_key, client_connection> desks_;
  std::map<backend::session_id, std::size_t> owners_;
  int occupations_ = 0;
  std::deque<queued_request> queue_;  ///< Only occupy() makes requests wait here.
  std::vector<std::shared_ptr<sim_entry>> fresh_;
  std::vector<waiting_sync> syncs_;
  std::set<backend::session_id> closing_;  ///< Sessions that have timed out, but whose close is not proposed yet.
  scheduler::timer expiry_ = 0;
};

}  // namespace zkr::testing
