#pragma once

#include <functional>
#include <string>
#include <vector>

#include "recipes/work_queue/queue_service.hpp"

namespace zkr::recipes::tasks {

/// A machine that can wait in a *waiting list*, whose first member writes on behalf of the others. An *entry*
/// in the waiting list is an ephemeral sequential znode, and the transaction that serves an entry deletes it. The class calls
/// resume() whenever `turn_` or `waiting_list_` has changed.
class waiting_list_machine : public serving_machine {
 protected:
  using serving_machine::serving_machine;

  enum class turn : std::uint8_t {
    waiting,
    late,   ///< The waiting list has not moved for so long that this machine may serve it too.
    first,  ///< No entry is ahead, or the waiting list cannot be read.
    gone    ///< The entry has been deleted, or was never created. It may have been served.
  };

  struct new_entry {
    std::string prefix;  ///< The path without its sequence number. It ends with a hyphen, and is never reused.
    std::string data;
    transaction guard;  ///< A transaction that succeeds only if `own_znode` has `version`.
    std::string own_znode;
    std::int32_t version = 0;
  };

  /// Creates this machine's entry, and then lists the waiting list. Calls `on_rejected` if the server rejects the create.
  void join_waiting_list(new_entry entry, const std::function<void(const error&)>& on_rejected);
  /// Reads the waiting list again. `waiting_list_` is empty until the reply arrives.
  void read_waiting_list();
  /// Makes sure that the machine notices the deletion of its entry. That is automatic while other entries are ahead.
  void watch_entry();
  /// Forgets the entry without deleting it, and returns its path.
  std::string forget_entry();
  /// Reads our entry after another client has deleted it. Our client learns from the reply that the znode is gone, and stops
  /// counting it towards `max_ephemeral_bytes`. Call this function next to other reads, so that they share one request.
  void confirm_deletion(const std::string& entry);

  static constexpr duration min_stall_timeout = std::chrono::milliseconds(500);
  /// Returns how long the preceding entry may stay the same before the machine calls on_stall_timeout().
  [[nodiscard]] virtual duration stall_timeout() const;
  /// Restarts the timer for on_stall_timeout().
  void restart_stall_timer(duration time);
  /// By default, the turn becomes `late`.
  virtual void on_stall_timeout();
  /// Called if the predecessor's data was written. By default, the waiting list is read again.
  virtual void on_predecessor_written() { read_waiting_list(); }
  void change_turn(turn next);

  std::string entry_;  ///< The path of this machine's entry, or empty if it is not in the waiting list.
  turn turn_ = turn::waiting;
  std::vector<std::string> waiting_list_;  ///< The names of the entries in order, as last listed.
  std::size_t position_ = 0;               ///< The index of this machine's entry in `waiting_list_`.

 private:
  [[nodiscard]] on_answer<list_children> next_listing();
  void on_waiting_list(settled<child_list> found);
  void await_turn();

  std::string predecessor_;     // The entry that is watched.
  std::uint64_t listings_ = 0;  // Numbers the listings, so that replies to older ones are ignored.
  tag timer_ = 0;
  bool is_joining_ = false;
  bool watches_entry_ = false;
};

}  // namespace zkr::recipes::tasks
