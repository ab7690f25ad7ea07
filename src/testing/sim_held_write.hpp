#pragma once

#include <memory>
#include <optional>
#include <string>

#include "testing/sim_ensemble.hpp"
#include "testing/sim_process.hpp"

namespace zkr::testing {

/// Returns the ensemble of the process's simulation, which must have several servers.
[[nodiscard]] sim_ensemble& ensemble_of(simulation::process& one);
/// Makes the process reconnect to `server`, unless it is connected there.
void move_to_server(simulation::process& one, std::size_t server);

struct held_write_options {
  std::size_t skip = 0;         ///< How many matching writes pass first.
  std::string containing = {};  ///< A write matches only if it contains these bytes, such as a path.
  /// If true, the connection breaks at once, and the client is routed to servers in an order that lets the held write be
  /// applied later. If false, the client has to notice the stall and find another server itself.
  bool steered = true;
  /// If set, this many writes pass after the held write. The stall ends when the write after those reaches a server.
  std::optional<std::size_t> release_after = std::nullopt;
};

/// Holds back one write of a process, by stalling the link to the leader just before a follower or observer forwards it.
///
/// A transaction that only checks does not count as a write. Writes that the process sends directly to the leader pass.
/// A stall of more than `syncLimit` ticks loses the write.
class held_write {
 public:
  held_write(simulation::process& of, held_write_options options);
  held_write(const held_write&) = delete;
  held_write& operator=(const held_write&) = delete;
  ~held_write() = default;

  /// Whether a write is waiting in the stalled server.
  [[nodiscard]] bool holds() const noexcept { return holds_; }
  /// Ends the stall. The handshakes that the client has abandoned reach the leader before the write. No later write is held.
  void release();

 private:
  bool on_frame(std::size_t server, std::string_view frame, bool is_handshake);
  void hold(std::size_t server);
  [[nodiscard]] std::size_t healthy_server() const;

  sim_process& process_;
  sim_ensemble& ensemble_;
  held_write_options options_;
  std::shared_ptr<sim_host::tap> tap_;
  bool holds_ = false;
  std::size_t stalled_ = 0;
  std::size_t followed_ = 0;
};

}  // namespace zkr::testing
