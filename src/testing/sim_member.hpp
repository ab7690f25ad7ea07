#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "testing/sim_leader.hpp"
#include "testing/sim_messages.hpp"
#include "testing/sim_server.hpp"
#include "testing/sim_world.hpp"

namespace zkr::testing {

/// One server of an ensemble, with its log, its applied state and its clients. It answers reads itself, and forwards
/// writes to the leader, which may be the same server.
class sim_member final : public sim_leader_host {
 public:
  enum class role : std::uint8_t { looking, following, leading };

  sim_member(sim_quorum& of, sim_world& world, std::size_t id);
  sim_member(const sim_member&) = delete;
  sim_member& operator=(const sim_member&) = delete;
  ~sim_member() override;

  // ---- for the network
  [[nodiscard]] bool running() const noexcept override { return running_; }
  [[nodiscard]] bool paused() const noexcept override { return paused_; }
  [[nodiscard]] const backend::processor& serving() const noexcept override { return serving_; }
  [[nodiscard]] backend::processor& serving() noexcept override { return serving_; }
  void receive(backend::connection_id from, const std::string& frame, errc rejection) override;
  void forget(backend::connection_id which) override;
  void expire(backend::session_id which) override;

  [[nodiscard]] sim_quorum& ensemble() noexcept { return of_; }

  // ---- for the ensemble
  [[nodiscard]] std::size_t id() const noexcept override { return id_; }
  [[nodiscard]] role current_role() const noexcept { return role_; }
  // Only a paused server makes messages wait. A dead server accepts them and discards them.
  [[nodiscard]] bool takes_messages() const noexcept { return !running_ || !paused_; }
  [[nodiscard]] bool serves() const noexcept { return serves_; }
  /// The leader that this server follows, or has followed last.
  [[nodiscard]] std::size_t followed() const noexcept { return followed_; }
  [[nodiscard]] sim_leader* leadership() noexcept { return leader_.get(); }
  [[nodiscard]] const sim_log& log() const noexcept override { return log_; }
  [[nodiscard]] std::int64_t last_zxid() const noexcept override { return log_.empty() ? 0 : log_.back()->zxid(); }
  /// The epoch of the last leader from which this server has received the history.
  [[nodiscard]] std::int64_t epoch() const noexcept { return epoch_; }
  void on_message(std::size_t from, sim_message& what);
  void lead(std::int64_t epoch);
  void follow(std::size_t leader);
  /// Leaves its quorum, and closes all client connections.
  void leave() override;
  void kill();
  void start();
  /// Replaces the server's data with a committed log. The server must have been killed.
  void restore(const sim_log& log, std::int64_t epoch);
  /// The part of its log that it has applied.
  [[nodiscard]] sim_log applied_log() const {
    return {log_.begin(), log_.begin() + static_cast<std::ptrdiff_t>(applied_)};
  }
  void pause() { paused_ = running_; }
  void resume();
  void lag(duration by) { lag_ = by; }
  /// While this is on, the server answers requests with `throttled` and forwards none.
  void throttle(bool on) noexcept { throttles_ = on; }
  /// Caps the timeouts that the server negotiates from now on, for both new and resumed sessions. 0 removes the cap.
  void limit_sessions(duration most) noexcept { longest_session_ = most; }

  // ---- for its leadership
  void append(std::shared_ptr<const sim_entry> entry) override { log_.push_back(std::move(entry)); }
  /// Runs `work` at the given time, unless the server has stopped or changed its role. A paused server runs it
  /// when it resumes.
  void later(time_point at, unique_function<void()> work) override;
  void commit(std::int64_t zxid) override;
  void begin_serving(std::int64_t epoch) override;
  void answer(backend::connection_id to, std::string frame) override;
  void admit(backend::connection_id which, backend::session_id session) override;
  void reject(backend::connection_id which) override;

 private:
  /// A request that waits for the earlier requests of its connection.
  struct waiting {
    std::string frame;
    std::int32_t xid;
    bool decided_elsewhere;
    errc rejection = errc::ok;
  };

  void handle_connect(backend::connection_id from, const std::string& hello);
  [[nodiscard]] bool heard_of(const backend::connection& from, bool is_write);
  void to_leader(sim_message what);
  void serve_turn(backend::connection_id of);
  void in_order(unique_function<void()> work);
  void run_due_work();
  void apply(const sim_entry& one);
  [[nodiscard]] backend::connection_id connection_awaiting(const sim_entry& one);
  void close_all();
  void enter(role next);
  void watch_leader();
  void on_leaders_message(sim_message& what);
  void relay_to_leader(std::size_t observer, sim_message& what);
  void hang_up();

  sim_quorum& of_;
  sim_world& world_;
  const std::size_t id_;
  backend::processor serving_;
  bool running_ = true;
  bool paused_ = false;
  role role_ = role::looking;
  std::uint64_t era_ = 0;  ///< Incremented at each change of role, which cancels the work of earlier roles.
  std::vector<unique_function<void()>> held_;
  duration lag_{};
  bool throttles_ = false;
  duration longest_session_{0};

  sim_log log_;
  std::size_t applied_ = 0;
  std::int64_t epoch_ = 0;

  bool serves_ = false;
  std::map<backend::connection_id, std::string> handshakes_;
  std::map<backend::connection_id, std::deque<waiting>> pending_;
  struct delayed {
    time_point due;
    unique_function<void()> work;
  };
  std::deque<delayed> todo_;  ///< Commits that wait to be applied, and the replies that must follow them.

  std::size_t followed_ = 0;
  std::uint64_t stream_ = 0;
  time_point last_heard_;
  std::map<backend::session_id, duration> touches_;
  std::map<std::size_t, std::uint64_t> observers_;  ///< The streams of the observers that follow this follower.
  std::unique_ptr<sim_leader> leader_;
};

}  // namespace zkr::testing
