#pragma once

#include <array>
#include <atomic>
#include <mutex>
#include <thread>
#include <vector>

#include "beliefs/servers.hpp"

namespace zkr::testing::beliefs {

/// Returns the first of `count` free ports in a row. They lie below the ports that the system gives to connections, because a
/// server may listen on one only after an election.
[[nodiscard]] std::uint16_t free_ports(int count);

/// Carries the connection from an Apache server to the one that it follows, and can hold back either direction.
class link_relay {
 public:
  /// Connects to the first of the loopback ports `targets` that is open. Only a follower listens on its `observerMasterPort`.
  explicit link_relay(std::vector<std::uint16_t> targets);
  link_relay(const link_relay&) = delete;
  link_relay& operator=(const link_relay&) = delete;
  ~link_relay();

  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }
  /// The index of the port to which it has connected last.
  [[nodiscard]] std::size_t target() const noexcept { return target_; }
  void stall(direction way);
  void end_stall(direction way);
  /// Whether `bytes` are waiting on their way to the leader.
  [[nodiscard]] bool holds(std::string_view bytes);

 private:
  struct lane {
    int destination = -1;
    bool stalled = false;
    std::string waiting = {};

    void flush();
  };

  void serve();
  int connect_to_target();
  void carry(int learner, int followed);

  const std::vector<std::uint16_t> targets_;
  const int listener_;
  std::uint16_t port_ = 0;
  std::atomic<std::size_t> target_ = 0;
  std::mutex mutex_;
  std::array<lane, 2> lanes_;  ///< By direction.
  std::thread thread_;
};

}  // namespace zkr::testing::beliefs
