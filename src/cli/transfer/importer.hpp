#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/bulk/request_window.hpp"
#include "cli/common/progress.hpp"
#include "cli/transfer/guarded_removal.hpp"
#include "cli/transfer/helper_login.hpp"
#include "cli/transfer/location.hpp"
#include "cli/transfer/node_source.hpp"
#include "cli/transfer/sequence_counters.hpp"
#include "cli/transfer/store_copy.hpp"
#include "cli/transfer/target_types.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::cli {

/// What happens to target znodes that already exist.
enum class existing_nodes { refused, kept, replaced };

/// Writes the znodes of a source to a target. It pipelines its requests: a server applies the requests of one session in
/// order, so parents exist before their children.
class importer {
 public:
  /// @param verb   the command's name for error messages. It must be a literal.
  /// @param login  gets temporary access to each znode whose ACL would keep the importer from completing it.
  importer(tree_end& to, node_source& from, std::string_view verb, existing_nodes there, helper_login& login,
           progress& shown)
      : to_(to), with_(to.session), from_(from), verb_(verb), there_(there), login_(login), shown_(shown) {}

  /// Finds out which target znodes exist.
  result<void> look();
  /// Like look(), but takes the existing znodes from `there`, a fresh listing of the target subtree.
  result<void> look_at(const std::vector<tree_node>& there);
  /// Finds out which existing znodes already equal their source. They count as no conflict, and are not written.
  /// @param for_move  The caller will call `require_persistent_leaves` next.
  result<void> compare(bool for_move = false);
  /// Handles a target that is the root of the ensemble or chroot, and so always exists. An empty root receives the source's data.
  /// The root counts as a conflict only if the source's data or ACL would otherwise be lost.
  result<void> examine_root();
  /// Prepares a move; call it after `compare`. `write` will then recreate each existing target znode whose source has no
  /// children. Such a target might be a container or TTL znode, which the server would delete with the moved data. Recreation
  /// also protects concurrent moves from A to B and from B to A. A move does not delete a source that the other move has
  /// recreated, so one copy survives. See `select_for_recreation` for the parameter and the errors.
  result<void> require_persistent_leaves(bool may_write);
  /// Fails if a source znode without children would be written into an existing znode that looks like the parent of a
  /// lock. That znode is probably a container, which the server would delete with the data; see `check_lock_parent`.
  [[nodiscard]] result<void> check_lock_parents() const;
  /// Returns the source entries whose existing target may be the index znode of a configuration store.
  [[nodiscard]] const std::vector<std::size_t>& possible_stores() const noexcept { return possible_stores_; }
  /// Whether `write` creates or overwrites the znode with this index.
  [[nodiscard]] bool is_to_be_written(std::size_t which) const;
  [[nodiscard]] bool is_missing(std::size_t which) const { return states_[which] == state::missing; }
  /// Whether the target already has this znode, and the znode is not known to equal its source.
  [[nodiscard]] bool is_in_the_way(std::size_t which) const { return states_[which] == state::exists; }
  /// Whether this copy is part of a move. An interrupted run may then have deleted a part of the source already.
  [[nodiscard]] bool is_move() const noexcept { return recreated_.has_value(); }
  /// Returns the number of existing znodes that conflict with the source.
  [[nodiscard]] std::size_t in_the_way() const;
  [[nodiscard]] std::string first_in_the_way() const;
  struct plan_text {
    std::string lines;  ///< "+ /a" for a znode to create, "~ /b" for a znode to overwrite.
    std::size_t created = 0;
    std::size_t set = 0;
  };
  /// Returns what `write` would do.
  [[nodiscard]] plan_text plan() const;
  /// Returns the sequence counters that may still be too low after the missing children have been created.
  [[nodiscard]] std::vector<counter_goal> counter_goals() const;
  void skip_counters() noexcept { carries_counters_ = false; }
  /// Excludes the damaged configuration stores from the copy. It checks only stores that the copy changes. Call it before
  /// `plan` and `write`.
  /// @param removed the target znodes that the caller will delete.
  result<void> verify_stores(const std::vector<std::string>& removed = {});
  [[nodiscard]] const store_copy& stores() const noexcept { return stores_; }
  /// Writes the znodes, raises their sequence counters and applies the deferred ACLs. It stops at the first failure. A
  /// damaged configuration store that is left out is not a failure here, so check `stores` afterwards.
  result<void> write();
  /// After `write`, returns a warning if the server may delete a znode that was overwritten, and otherwise "".
  [[nodiscard]] std::string type_warning() const;

  /// Returns the progress so far, such as "created 7 nodes, set 2, kept 1". After unknown outcomes, it says "at least".
  [[nodiscard]] std::string done() const;
  /// Returns the number of writes that may have been applied although `done` does not count them.
  [[nodiscard]] std::size_t unknown_writes() const noexcept { return unknown_; }
  /// After a failure, returns the credentials that a second run needs to replace the temporary ACLs with the final ACLs. These
  /// credentials are a secret that gives access to the unfinished znodes. So the function returns "" if a final ACL names an
  /// identity, because that identity could run the command instead.
  [[nodiscard]] std::string login_to_continue() const;
  /// Whether some znodes still have a temporary ACL for a generated helper_login. A second run then needs this user's
  /// key file, or the permissions of the znodes' owner, to set the final ACLs.
  [[nodiscard]] bool needs_key_to_continue() const { return !deferred_acls_.empty() && login_.is_generated(); }
  [[nodiscard]] const node_source& source() const noexcept { return from_; }
  [[nodiscard]] node_source& source() noexcept { return from_; }
  [[nodiscard]] const operations& target() const noexcept { return with_; }
  [[nodiscard]] const tree_end& target_end() const noexcept { return to_; }
  [[nodiscard]] std::string_view verb() const noexcept { return verb_; }
  /// Returns the latest zxid that the client has seen from the target's servers.
  [[nodiscard]] std::int64_t target_zxid() const;

 private:
  /// `empty_index` is a configuration store's index znode that an interrupted run has left empty. It is written even with
  /// --keep.
  enum class state : char { unknown, missing, exists, same, empty_root, empty_index, left_out };
  enum class effect { created, data_set, acl_set, completed };
  struct request {
    std::size_t which;
    effect then;
    std::size_t bytes = 0;
    /// Set for an overwrite that the ACL may forbid. A denial is not a failure if the znode already has this data.
    std::optional<exported_node> fallback = {};
  };

  [[nodiscard]] const node_source::entry& entry(std::size_t which) const { return from_.entries()[which]; }
  result<void> prepare();
  result<void> note_existing(std::size_t which, const stat_t& stat);
  [[nodiscard]] bool has_temporary_acl(acl_list there, const acl_list& wanted) const;
  [[nodiscard]] bool needs_temporary_acl(std::size_t which, const acl_list& list) const;
  void recreate_leaves(const std::vector<existing_leaf>& leaves);
  void write_entry(std::size_t which);
  void create(std::size_t which, exported_node node);
  void replace(std::size_t which, exported_node node);
  void fill(std::size_t which, exported_node node);
  void write_indexes();
  void keep(std::size_t which);
  void defer_acl_if_temporary(std::size_t which);
  void apply_deferred_acls();
  [[nodiscard]] bool may_reveal_login() const;
  template <typename T>
  handler<T> sending(request sent);
  [[nodiscard]] bool was_unnecessary(const request& denied);
  void take_reply(const request& one, const result<void>& answer);

  const tree_end& to_;
  operations with_;
  node_source& from_;
  std::string_view verb_;
  existing_nodes there_;
  helper_login& login_;
  progress& shown_;
  bool carries_counters_ = true;
  std::vector<state> states_;
  std::vector<std::int64_t> counters_;                   ///< The counter of each target znode, or 0 if it is unknown.
  std::vector<std::pair<std::size_t, stat_t>> found_;    ///< The existing znodes whose metadata is readable, in order.
  std::optional<std::vector<existing_leaf>> recreated_;  ///< Set by `require_persistent_leaves`.
  std::vector<std::size_t> bare_parents_;                ///< The znodes for `check_lock_parents`.
  std::vector<std::size_t> possible_stores_;             ///< In order.
  store_copy stores_;
  /// For type_warning(), the overwritten znodes that get data but no children. Those in `used_leaves_` once had children, so the
  /// server deletes them if they are container or TTL znodes. The server deletes the others only if they are TTL znodes.
  node_tally used_leaves_;
  node_tally unused_leaves_;
  std::int32_t root_version_ = any_version;
  request_window window_{2000};
  std::string last_parent_;  ///< The parent that was last created because the source lacks it.
  std::vector<std::size_t> deferred_acls_;
  std::size_t created_ = 0;
  std::size_t set_ = 0;
  std::size_t kept_ = 0;
  std::size_t unknown_ = 0;
};

}  // namespace zkr::cli
