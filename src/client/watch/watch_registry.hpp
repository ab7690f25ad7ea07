#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/calls/own_call.hpp"
#include "client/calls/reply.hpp"
#include "client/watch/root_audit.hpp"
#include "client/watch/watch_table.hpp"

namespace zkr::detail {

/// The part of the core that owns the session's watches. It delivers their events, sets them again after a reconnect, polls for
/// events that the server withholds, and removes the watches whose owners are gone. watch_registry_trees.cpp has the recursive ones.
class watch_registry {
 public:
  /// Wraps a watch handler, to report to the observer how long the event has waited. `noticed` is when the event arrived.
  using handler_timer = unique_function<watch_handler(watch_handler handler, time_point noticed)>;

  /// @param rereading The strand of recipes and subscriptions, which read the znode again after any event.
  /// @param time_handler It may be empty.
  watch_registry(effects& out, const strand& rereading, std::size_t chroot_bytes, handler_timer time_handler)
      : out_(out), rereading_(rereading), chroot_bytes_(chroot_bytes), time_handler_(std::move(time_handler)) {}

  /// Returns the one-shot watch that a request sets on the server. The core calls it in the order in which it sends requests.
  [[nodiscard]] transport::watch_mode on_sending(const call& one);
  /// Takes over the handler of a call that has set a watch. Returns the code with which the call ends.
  [[nodiscard]] errc on_reply(const std::shared_ptr<call>& one, const call_reply& reply);
  void on_failed(const call& one);
  void on_event(const transport::watch_event& event);

  /// Sets the one-shot watches on a new connection. The server then reports the changes after `last_zxid`.
  void set_again(std::int64_t last_zxid);
  void disconnected();
  /// Ends every one-shot watch with this event.
  void end_all(watch_event_type event);

  /// Removes the watches of a path whose owners are gone, here and on the server.
  void clean_up(const std::string& path);
  /// Schedules clean_up() for all paths. It runs a little later, so that its requests do not delay the handoff of a lock.
  void clean_up_later();
  void on_cleanup_timer(bool transport_sets_watches_again);
  void on_poll_timer();

  /// Whether the server's events for a recursive watch name its root, instead of the znode that has changed.
  [[nodiscard]] bool events_name_root() const noexcept { return events_name_root_; }

 private:
  /// A recursive watch on the current connection. The registry keeps it until the server confirms its removal.
  struct tree_watch {
    bool requested = false;  ///< The client has sent addWatch for this root, and no removeWatches since.
    bool accepted = false;   ///< The server has set the watch, and no removal is queued.
    std::vector<std::shared_ptr<call>> listeners;
    root_audit audit;
    std::shared_ptr<call> audit_request;  ///< The pending read of the root's stat, if any.
  };

  void fire(waiting_watch one, wire::event_type type, std::string_view path, time_point noticed);
  void drop(std::vector<waiting_watch> all);
  void fire_missed(const own_call& read);
  [[nodiscard]] bool is_requested(const std::string& path, bool recursive_only) const;
  void drop_unwanted(const std::string& path);
  void remove_from_server(const std::string& path, bool of_children);
  void continue_polling();
  void on_polled(const own_call& read);

  [[nodiscard]] bool has_tree_watch(std::string_view root) const;
  void restore_one_shot(const std::string& path, wire::opcode by);
  [[nodiscard]] errc on_tree_accepted(const std::shared_ptr<call>& one);
  void leave_unwanted_tree(const std::string& root);
  void notify_trees(const transport::watch_event& event);
  void notify_listeners(const tree_watch& tree, watch_event_type type, std::string_view path);
  void audit_root(const std::string& root, tree_watch& tree);
  void on_root_audited(const own_call& read);
  void give_up_trees();

  effects& out_;
  const strand& rereading_;
  const std::size_t chroot_bytes_;
  handler_timer time_handler_;
  watch_table one_shot_;
  std::map<std::string, tree_watch, std::less<>> trees_;  ///< By their roots.
  bool events_name_root_ = false;
  std::int64_t missed_since_ = 0;  ///< The zxid after which the watches of the last set_again() may have missed events.
  std::size_t unconfirmed_pieces_ = 0;  ///< The requests of the last set_again() that the server has not answered.
  std::deque<std::string> to_poll_;
  std::size_t polls_in_flight_ = 0;
};

}  // namespace zkr::detail
