#pragma once

#include <functional>
#include <string>
#include <vector>

#include "recipes/work_queue/queue_service.hpp"

namespace zkr::recipes::tasks {

/// A machine that can wait in a waiting list (the *line*), whose first member writes on behalf of the others. A *place*
/// in the line is an ephemeral sequential znode, and the transaction that serves a place deletes it. The class calls
/// resume() whenever `turn_` or `line_` has changed.
class line_machine : public serving_machine {
 protected:
  using serving_machine::serving_machine;

  enum class turn : std::uint8_t {
    waiting,
    late,   ///< The line has not moved for so long that this machine may serve it too.
    first,  ///< No place is ahead, or the line cannot be read.
    gone    ///< The place has been deleted, or was never created. It may have been served.
  };

  /// The arguments of join_line().
  struct new_place {
    std::string prefix;  ///< The path without its sequence number. It ends with a hyphen, and is never reused.
    std::string data;
    transaction guard;  ///< Expects `version` of `own_znode`.
    std::string own_znode;
    std::int32_t version = 0;
  };

  /// A step that ends when the line has been listed, or that calls `on_rejected`.
  void join_line(new_place place, const std::function<void(const error&)>& on_rejected);
  /// Lists the line again. `line_` is empty until the reply arrives.
  void list_line();
  /// Makes sure that the machine notices the deletion of its place. That is automatic while other places are ahead.
  void watch_place();
  /// Forgets the place without deleting it, and returns its path.
  std::string forget_place();
  /// Reads a place that another client has deleted, so that it no longer counts towards `max_ephemeral_bytes`. Call it next to
  /// other reads, whose request it then shares.
  void confirm_deletion(const std::string& place);

  static constexpr duration least_patience = std::chrono::milliseconds(500);
  /// Returns how long the machine waits for a new predecessor before it calls on_patience_over().
  [[nodiscard]] virtual duration patience() const;
  /// Restarts the timer for on_patience_over().
  void be_patient(duration time);
  /// By default, the turn becomes `late`.
  virtual void on_patience_over();
  /// Called if the predecessor's data was written. By default, the line is listed again.
  virtual void on_predecessor_written() { list_line(); }
  void change_turn(turn next);

  std::string place_;  ///< Empty outside the line.
  turn turn_ = turn::waiting;
  std::vector<std::string> line_;  ///< The names of the places in order, as last listed.
  std::size_t position_ = 0;       ///< The index of this machine's place in `line_`.

 private:
  [[nodiscard]] on_answer<list_children> next_listing();
  void on_line(settled<child_list> found);
  void await_turn();

  std::string predecessor_;     // The place that is watched.
  std::uint64_t listings_ = 0;  // Only the latest listing counts.
  tag timer_ = 0;
  bool is_joining_ = false;
  bool watches_place_ = false;
};

}  // namespace zkr::recipes::tasks
