#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "server/requests/profile.hpp"
#include "server/state/path_hash.hpp"
#include "wire/messages.hpp"

namespace zkr::backend {

using connection_id = std::uint64_t;

/// The kinds of watch. They are bit flags, because one connection may have all of them on one path.
enum class watch_mode : std::uint8_t { one_shot = 1, persistent = 2, recursive = 4 };

/// One of ZooKeeper's two watch tables, for data or for children. It records which connection watches which path.
class watch_table {
 public:
  using receivers = std::vector<connection_id>;

  watch_table() = default;
  /// If `one_mode` is true, a watch replaces the connection's earlier watch on the same path.
  explicit watch_table(bool one_mode) : one_mode_(one_mode) {}

  void add(std::string_view path, connection_id who, watch_mode mode);
  /// Removes the watches in the bit set `modes`. Returns true if there was one.
  bool remove(std::string_view path, connection_id who, std::uint8_t modes);
  [[nodiscard]] bool contains(std::string_view path, connection_id who, std::uint8_t modes) const noexcept;
  [[nodiscard]] bool is_watched(std::string_view path) const noexcept { return by_path_.find(path) != by_path_.end(); }
  void remove_connection(connection_id who);

  /// Appends the connections with a non-recursive watch on `path`, and removes their one-shot watches.
  void fire(std::string_view path, receivers& into);
  /// Appends the connections with a recursive watch on `path` or on one of its ancestors.
  void fire_recursive(std::string_view path, receivers& into) const;
  /// Appends the connections that have a recursive watch on exactly this path.
  void collect_recursive(std::string_view path, receivers& into) const;

  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] std::size_t watched_paths() const noexcept { return by_path_.size(); }
  [[nodiscard]] std::size_t watching_connections() const noexcept { return by_connection_.size(); }
  [[nodiscard]] std::size_t watches_of(connection_id who) const noexcept;
  /// Lists all watches for the four-letter commands. Paths are sorted, and connections are in order of registration.
  [[nodiscard]] std::vector<std::pair<std::string_view, receivers>> listing() const;

 private:
  struct watcher {
    connection_id who = 0;
    std::uint8_t modes = 0;
  };
  using watchers = std::vector<watcher>;
  using path_map = std::unordered_map<std::string, watchers, path_hash, path_equal>;

  [[nodiscard]] const watcher* find(std::string_view path, connection_id who) const noexcept;
  void forget(connection_id who, const std::string& path) noexcept;

  path_map by_path_;
  std::unordered_map<connection_id, std::unordered_set<const std::string*>> by_connection_;
  std::size_t size_ = 0;
  std::size_t recursive_ = 0;
  bool one_mode_ = false;
};

/// All watches of a server. It decides which connections get which events, and in what order. The caller sends them.
class watches {
 public:
  /// The watch types of checkWatches and removeWatches (`remove_watches_request::kind`).
  enum class kind : std::int32_t { children = 1, data = 2, any = 3, persistent = 4, recursive = 5 };

  watches() = default;
  explicit watches(const profile& behavior)
      : data_(behavior.one_mode_per_path),
        children_(behavior.one_mode_per_path),
        one_mode_(behavior.one_mode_per_path),
        fires_recursive_(!behavior.keeper) {}

  void add_data(std::string_view path, connection_id who) { data_.add(path, who, watch_mode::one_shot); }
  void add_children(std::string_view path, connection_id who) { children_.add(path, who, watch_mode::one_shot); }
  void add_persistent(std::string_view path, connection_id who);
  void add_recursive(std::string_view path, connection_id who);
  [[nodiscard]] bool contains(std::string_view path, connection_id who, kind which) const noexcept;
  /// Whether any connection watches the path in the table that `which` selects. checkWatches does this in Apache 3.8.
  [[nodiscard]] bool contains_any(std::string_view path, kind which) const noexcept;
  bool remove(std::string_view path, connection_id who, kind which);
  /// Removes the connection's watches of every mode from the table that `which` selects, like removeWatches in Apache 3.8.
  bool remove_all(std::string_view path, connection_id who, kind which);
  void remove_connection(connection_id who);

  /// The receivers of each event of one change. No list has duplicates. The lists are valid until the next call.
  struct fired {
    const watch_table::receivers& of_node;    ///< created, removed or data_changed, from the data table.
    const watch_table::receivers& of_self;    ///< For a deletion: child watchers that are not in `of_node`.
    const watch_table::receivers& of_parent;  ///< children_changed of the parent.
  };
  fired created(std::string_view path, std::string_view parent);
  fired removed(std::string_view path, std::string_view parent);
  fired data_changed(std::string_view path);

  [[nodiscard]] const watch_table& data() const noexcept { return data_; }
  [[nodiscard]] const watch_table& children() const noexcept { return children_; }
  [[nodiscard]] std::size_t size() const noexcept { return data_.size() + children_.size(); }
  [[nodiscard]] std::size_t watches_of(connection_id who) const noexcept {
    return data_.watches_of(who) + children_.watches_of(who);
  }

 private:
  void fire_node(std::string_view path);
  void clear() noexcept;

  watch_table data_;
  watch_table children_;
  bool one_mode_ = false;
  bool fires_recursive_ = true;  ///< If false, the caller sends the events of recursive watches separately.
  // Reused between calls, so that firing allocates only if there are more watchers than ever before.
  watch_table::receivers of_node_;
  watch_table::receivers of_self_;
  watch_table::receivers of_parent_;
};

}  // namespace zkr::backend
