#pragma once

#include <array>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "client/dispatch/strand.hpp"
#include "wire/messages.hpp"
#include "zkrecipes/clock.hpp"
#include "zkrecipes/node.hpp"

namespace zkr::detail {

[[nodiscard]] constexpr watch_event_type public_type_of(wire::event_type type) noexcept {
  return type == wire::event_type::created        ? watch_event_type::created
         : type == wire::event_type::data_changed ? watch_event_type::data_changed
         : type == wire::event_type::removed      ? watch_event_type::removed
                                                  : watch_event_type::children_changed;
}

/// A one-shot watch that waits for its event, and where its handler runs.
struct waiting_watch {
  watch_handler handler;
  std::shared_ptr<strand> where;
  /// If this is set, the watch is needed only while its owner lives.
  std::optional<std::weak_ptr<const void>> owner = {};
  /// A lower bound for the zxid of the read that has set the watch. The watch must report later changes of the znode.
  std::int64_t since = 0;
  /// For a child watch, the number of children that were listed. On ClickHouse Keeper, a deletion leaves pzxid as it is.
  std::int32_t children = 0;
};

/// The kinds of watches, as in Java's ClientCnxn: `data` (get, or exists on an existing znode), `exist` (exists on a
/// missing znode) and `child` (children).
enum class watch_kind : std::uint8_t { data, exist, child };

/// The paths of one setWatches request.
struct watched_paths {
  std::vector<std::string> data;
  std::vector<std::string> exist;
  std::vector<std::string> child;
};

/// The one-shot watches of one session. It is not thread-safe.
///
/// Watches whose owner is gone are dropped whenever the table has doubled in size, so that they do not accumulate.
class watch_table {
 public:
  void add(watch_kind kind, std::string_view path, waiting_watch one, time_point now = {});
  /// The result of take_unwanted(), which removes a path's watches of the given kinds if their owners are gone.
  /// `nobody_left` is true if the call has removed the last such watch.
  struct unwanted {
    std::vector<waiting_watch> watches;
    bool nobody_left = false;
  };
  [[nodiscard]] unwanted take_unwanted(std::initializer_list<watch_kind> kinds, std::string_view path);
  /// Identifies a watch on the server: the path, and true for the child watch or false for the data watch.
  using server_watch = std::pair<std::string, bool>;
  /// Drops the watches whose owners are gone. Returns the watches that the server may still have, but that no owner needs.
  [[nodiscard]] std::set<server_watch> take_abandoned();
  /// Returns the watches that add() and take_abandoned() have dropped, so that the caller chooses where they are destroyed.
  [[nodiscard]] std::vector<waiting_watch> take_dropped() noexcept { return std::move(dropped_); }
  /// Marks a server's watch as possibly unneeded. The next take_abandoned() returns it, unless an owner still needs it.
  void abandon(server_watch which) { abandoned_.insert(std::move(which)); }
  [[nodiscard]] bool has_abandoned() const noexcept { return !abandoned_.empty(); }
  /// Removes and returns the watches that an event fires.
  [[nodiscard]] std::vector<waiting_watch> take(wire::event_type type, std::string_view path);
  [[nodiscard]] bool watches(std::string_view path) const noexcept;

  // ---- events that the server does not send: see watch_registry.cpp

  struct missed {
    wire::event_type type;
    waiting_watch watch;
  };
  /// Removes and returns the watches that have missed a change, given the znode's current stat (null if it is gone). If the
  /// znode is gone, the watches of recipes, whose strand is `rereading`, get a change event instead of `removed`. `removed`
  /// would tell a recipe that no write came before the deletion, and a poll cannot know that.
  [[nodiscard]] std::vector<missed> take_missed(std::string_view path, const stat_t* now, const strand& rereading);
  /// Takes out the watches that fire when their znode turns out to exist but to be unreadable: those that wait for its
  /// creation, and those whose handlers run on `rereading`.
  [[nodiscard]] std::vector<missed> take_unreadable(std::string_view path, const strand& rereading);
  /// Takes out the watches whose handlers run on `rereading`. They fire with a change event, never `created` or `removed`.
  [[nodiscard]] std::vector<missed> take_rereading(std::string_view path, const strand& rereading);
  /// Returns up to `most` paths that are due for a poll, and records `now` as the time of their poll. A path is due if its
  /// last poll, or else its first watch, is no later than `before`.
  [[nodiscard]] std::vector<std::string> silent_since(time_point before, time_point now, std::size_t most);

  /// Removes and returns all watches, with their paths.
  [[nodiscard]] std::vector<std::pair<std::string, waiting_watch>> take_all();
  /// Returns all paths in pieces of at most `most_bytes`, counting `overhead` for each path. A longer path gets its own
  /// piece.
  [[nodiscard]] std::vector<watched_paths> in_pieces(std::size_t most_bytes, std::size_t overhead) const;
  /// Returns a watched_paths that lists `path` under each kind of watch that the path has.
  [[nodiscard]] watched_paths of(const std::string& path) const;
  [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

 private:
  static constexpr std::size_t least_sweep = 64;
  void sweep();
  template <typename Condition>
  void take_if(watch_kind kind, std::string_view path, wire::event_type type, Condition fires,
               std::vector<missed>& into);

  struct text_hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const noexcept { return std::hash<std::string_view>{}(text); }
  };
  struct place {
    std::vector<waiting_watch> waiting = {};
    time_point looked_at;  ///< When the path was last polled, or else when it was first watched.
  };
  using by_path = std::unordered_map<std::string, place, text_hash, std::equal_to<>>;
  std::array<by_path, 3> kinds_;
  std::set<server_watch> abandoned_;
  std::vector<waiting_watch> dropped_;
  std::size_t size_ = 0;
  std::size_t sweep_at_ = least_sweep;
};

}  // namespace zkr::detail
