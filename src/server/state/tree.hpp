#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

#include "server/state/acl_table.hpp"
#include "server/state/node_table.hpp"
#include "server/state/owner.hpp"
#include "zkrecipes/stat.hpp"

namespace zkr::backend {

/// A znode as it is stored. `client_stat` derives the Stat that clients see.
struct node {
  std::string_view path;  ///< Lives as long as the node.
  std::string data;
  bool null_data = false;  ///< The data was written as null, and is read back as null instead of empty.
  node_kind kind = node_kind::persistent;
  std::int64_t czxid = 0;
  std::int64_t mzxid = 0;
  std::int64_t pzxid = 0;
  std::int64_t ctime = 0;
  std::int64_t mtime = 0;
  std::int32_t version = 0;
  std::int32_t creations = 0;  ///< Children ever created: Apache's stored cversion, and the next sequence number.
  std::int32_t aversion = 0;
  std::int32_t num_children = 0;
  std::int64_t owner = 0;  ///< See owner.hpp.
  acl_id acl = open_acl_id;

  // Children form a linked list in order of creation, so no set of names is needed besides the table of paths.
  node* parent = nullptr;
  node* first_child = nullptr;
  node* last_child = nullptr;
  node* previous_sibling = nullptr;
  node* next_sibling = nullptr;

  [[nodiscard]] std::string_view name() const noexcept;
};

[[nodiscard]] stat_t client_stat(const node& of) noexcept;

/// Znodes ordered by czxid, so that expiry and reaping delete them in a deterministic order.
using node_index = std::multimap<std::int64_t, node*>;

/// All znodes. They are found by path and linked to their parents. Ephemeral, container and TTL znodes have indexes.
class tree {
 public:
  /// Creates the built-in znodes "/", "/zookeeper", "/zookeeper/quota" and "/zookeeper/config".
  tree();
  tree(const tree&) = delete;
  tree& operator=(const tree&) = delete;
  // A moved-from tree may only be destroyed.
  tree(tree&&) = default;
  tree& operator=(tree&&) = default;

  /// Returns the znode, or null. As in Apache, "" finds the root.
  [[nodiscard]] const node* find(std::string_view path) const noexcept;
  [[nodiscard]] node* find(std::string_view path) noexcept;
  [[nodiscard]] const node& root() const noexcept { return *root_; }
  /// Returns the parent for a new znode, or null if the parent is missing or ephemeral. Client requests are checked
  /// earlier, but a damaged file can still contain such a path.
  [[nodiscard]] node* parent_for(std::string_view path) noexcept;
  /// For prefetching. See `node_table`.
  [[nodiscard]] const node_table& table() const noexcept { return nodes_; }

  /// Adds a child at an unused path. The caller fills in everything except the links, `path`, `czxid`,
  /// `owner` and `kind`.
  node& add(std::string_view path, node& parent, std::int64_t czxid, std::int64_t owner, node_kind kind);
  /// Adds and links a znode from a snapshot. Built-in znodes are overwritten. Returns the znode, or null if it has no
  /// valid parent (see `parent_for`) or the path is in use.
  node* restore(std::string_view path, node&& stored);
  /// Removes a znode that has no children.
  void remove(node& leaf);

  [[nodiscard]] std::size_t size() const noexcept { return nodes_.size(); }
  /// Bytes of all paths and data, as Apache counts them.
  [[nodiscard]] std::int64_t approximate_bytes() const noexcept;
  [[nodiscard]] std::size_t ephemerals() const noexcept { return ephemeral_count_; }

  [[nodiscard]] const std::unordered_map<std::int64_t, node_index>& ephemerals_by_session() const noexcept {
    return ephemerals_;
  }
  /// The ephemeral nodes of a session, in order of creation.
  [[nodiscard]] const node_index& ephemerals_of(std::int64_t session) const noexcept;
  [[nodiscard]] const node_index& containers() const noexcept { return containers_; }
  [[nodiscard]] const node_index& ttl_nodes() const noexcept { return ttl_nodes_; }

 private:
  node& add_builtin(std::string_view path, node* parent);
  node& insert(std::string_view path, node* parent);
  node_index* index_of(const node& one);

  node_table nodes_;
  node* root_ = nullptr;
  std::unordered_map<std::int64_t, node_index> ephemerals_;
  std::size_t ephemeral_count_ = 0;
  node_index containers_;
  node_index ttl_nodes_;
};

/// True for the built-in znodes, which cannot be deleted.
[[nodiscard]] bool is_builtin(std::string_view path) noexcept;

}  // namespace zkr::backend
