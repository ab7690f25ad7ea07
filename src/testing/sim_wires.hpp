#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "testing/sim_messages.hpp"
#include "testing/sim_world.hpp"

namespace zkr::testing {

/// The links between the servers of an ensemble. Each direction of a link delivers its messages in order. Messages that
/// are sent during a partition arrive when it is healed.
class sim_wires {
 public:
  /// @param takes    Whether a server accepts messages now. If it does not, they wait for released().
  /// @param deliver  Is called with (to, from, message).
  sim_wires(sim_world& world, std::size_t members, std::function<bool(std::size_t)> takes,
            std::function<void(std::size_t, std::size_t, sim_message&)> deliver);

  void send(std::size_t from, std::size_t to, sim_message what);
  void cut(std::size_t from, std::size_t to) { at(from, to).cut = true; }
  void heal();
  /// Holds messages back until end_stall(). Stalls can overlap, and heal() does not end them.
  void stall(std::size_t from, std::size_t to) { ++at(from, to).stalls; }
  /// The end of the last stall delivers the waiting messages at once.
  void end_stall(std::size_t from, std::size_t to) {
    --at(from, to).stalls;
    arrive(from, to);
  }
  [[nodiscard]] bool joined(std::size_t one, std::size_t other) const {
    return at(one, other).is_open() && at(other, one).is_open();
  }
  /// The server accepts messages again. The waiting ones arrive within `most`.
  void released(std::size_t member, duration most);
  /// Discards the messages that are in flight to the server.
  void drop(std::size_t member);

 private:
  struct queued {
    time_point due;
    sim_message what;
  };
  struct way {
    bool cut = false;
    int stalls = 0;
    std::deque<queued> queue = {};

    [[nodiscard]] bool is_open() const noexcept { return !cut && stalls == 0; }
  };

  [[nodiscard]] way& at(std::size_t from, std::size_t to) { return wires_.at(from * members_ + to); }
  [[nodiscard]] const way& at(std::size_t from, std::size_t to) const { return wires_.at(from * members_ + to); }
  void arrive(std::size_t from, std::size_t to);

  sim_world& world_;
  const std::size_t members_;
  const std::function<bool(std::size_t)> takes_;
  const std::function<void(std::size_t, std::size_t, sim_message&)> deliver_;
  std::vector<way> wires_;
};

}  // namespace zkr::testing
