#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/state/acl_table.hpp"
#include "server/state/transaction.hpp"
#include "server/state/tree.hpp"

namespace zkr::backend {

/// Receives each change of a znode right after it is applied. The ACLs of the znode and of its parent are passed too, so
/// that the sink can decide which clients get an event. For a deletion, `acl` is the znode's last ACL.
class change_sink {
 public:
  virtual ~change_sink() = default;
  virtual void created(std::string_view path, acl_id acl, std::string_view parent, acl_id parent_acl) = 0;
  virtual void removed(std::string_view path, acl_id acl, std::string_view parent, acl_id parent_acl) = 0;
  virtual void data_changed(std::string_view path, acl_id acl) = 0;

 protected:
  change_sink() = default;
  change_sink(const change_sink&) = default;
  change_sink& operator=(const change_sink&) = default;
};

/// The result of a transaction, or of one operation of a multi.
struct applied {
  errc code = errc::ok;
  stat_t stat;  ///< The Stat of the created or changed znode.
};

/// The replicated state of a server: the znodes, the sessions with their timeouts, and the last zxid. Apart
/// from restoring and fault injection, only `apply` changes it, and the result depends only on the state
/// and the transaction.
class database {
 public:
  /// Creates a database with only the built-in znodes.
  database() noexcept : database(0) {}
  explicit database(std::int64_t last_zxid) noexcept : last_zxid_(last_zxid) {}

  [[nodiscard]] const tree& nodes() const noexcept { return nodes_; }
  [[nodiscard]] const acl_table& acls() const noexcept { return acls_; }
  [[nodiscard]] const acl_list& acl_of(const node& of) const noexcept { return acls_.list(of.acl); }
  [[nodiscard]] std::int64_t last_zxid() const noexcept { return last_zxid_; }
  /// Maps session IDs to timeouts in ms.
  [[nodiscard]] const std::unordered_map<std::int64_t, std::int32_t>& sessions() const noexcept { return sessions_; }

  /// Applies a transaction. During a replay over a fuzzy snapshot, the transaction may conflict with the state. The effect
  /// is then the same as in Apache, and the zxid still advances. `parts` gets one entry per operation of a multi.
  applied apply(const transaction& what, change_sink& changes, std::vector<applied>* parts = nullptr);
  /// Sets the number of a znode's next sequential child, for fault injection and without a transaction. Returns false
  /// if the znode does not exist.
  bool set_next_sequence(std::string_view path, std::int32_t number) noexcept;

  /// From now on, deleting a znode leaves the pzxid of its parent unchanged, as in ClickHouse Keeper.
  void keep_pzxid_on_removal() noexcept { removal_sets_pzxid_ = false; }

  // These functions load a snapshot into a new database.

  void restore_session(std::int64_t id, std::int32_t timeout_ms) { sessions_[id] = timeout_ms; }
  /// Returns false if the znode cannot exist at this path, or already exists.
  bool restore_node(std::string_view path, node&& stored, const acl_list& acl);
  void restore_zxid(std::int64_t zxid) noexcept { last_zxid_ = zxid; }
  /// Recomputes the quota usage. Call it after all znodes are restored.
  void finish_restoring();

 private:
  class applier;

  tree nodes_;
  acl_table acls_;
  std::unordered_map<std::int64_t, std::int32_t> sessions_;
  std::int64_t last_zxid_;
  bool removal_sets_pzxid_ = true;
};

}  // namespace zkr::backend
