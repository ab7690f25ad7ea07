#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/bulk/request_window.hpp"
#include "cli/common/progress.hpp"
#include "cli/transfer/guarded_removal.hpp"
#include "cli/transfer/location.hpp"
#include "cli/transfer/node_source.hpp"
#include "client/null_data.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::cli {

/// Lists a znode and its descendants, without the znodes that every server creates for itself. In a chroot, a znode named
/// /zookeeper belongs to the user.
/// @par Errors  no_auth: not all of it may be read. invalid_argument: the path is the server's /zookeeper/config.
[[nodiscard]] result<std::vector<tree_node>> list_whole_tree(const tree_end& of, const std::string& path,
                                                             progress& shown);
[[nodiscard]] inline result<std::vector<tree_node>> list_whole_tree(const tree_end& of, progress& shown) {
  return list_whole_tree(of, of.path, shown);
}

/// Returns `path` with its prefix `from` replaced by `to`. `path` must be at or below `from`.
[[nodiscard]] std::string moved_path(std::string_view path, std::string_view from, std::string_view to);

/// A source that reads znodes from live servers. It rejects znodes that cannot be copied completely.
class live_tree final : public node_source {
 public:
  enum class kinds { all, lasting };  ///< `lasting`: without ephemeral nodes.

  /// Reads the ACLs of `nodes`. Their data is read on demand.
  /// @param nodes  In the order of comes_before(), at or below `top`. In the copy, `top` is renamed to `as`.
  /// @par Errors   no_auth: the server hides a part of an ACL.
  static result<live_tree> open(const operations& from, std::vector<tree_node> nodes, std::string top, std::string as,
                                kinds which, progress& shown);

  void expect(std::vector<std::size_t> which) override;
  [[nodiscard]] result<exported_node> read(std::size_t which) override;
  [[nodiscard]] result<acl_list> acl(std::size_t which) override { return lists_[known_[which].list]; }

  /// Znodes with the same number have the same ACL.
  [[nodiscard]] std::uint32_t acl_number(std::size_t which) const { return known_[which].list; }

  /// Fails if another client has deleted the top znode since it was listed. The znodes that `read` returned are then an
  /// arbitrary part of the subtree.
  [[nodiscard]] result<void> check_top_remains(std::string_view verb);

  /// A znode that is no longer as it was listed. Changes of ephemeral znodes are left out.
  struct change {
    std::size_t which;
    bool is_gone;
    std::string data_start;  ///< The first bytes of its new data, if `read` has found the change.
  };
  /// Returns the changes that `read` and `find_changes` have found. If `read` has returned every znode and found no change,
  /// the copy is a consistent snapshot of the subtree, taken between the listing and the first read.
  [[nodiscard]] const std::vector<change>& changes() const noexcept { return changes_; }
  /// Removes the entries of changes() at and below the source path `top`, after that subtree has been copied again.
  void forget_changes(std::string_view top);
  /// Compares every znode with the listing once more.
  [[nodiscard]] result<void> find_changes(progress& shown);

  [[nodiscard]] bool was_read(std::size_t which) const { return known_[which].was_read; }
  [[nodiscard]] std::string source_path(std::size_t which) const;
  /// Returns the znodes as they were listed.
  [[nodiscard]] std::vector<seen_node> sources() const;

 private:
  struct known {
    node_state listed;
    std::int32_t bytes = 0;
    std::uint32_t list = 0;  ///< An index into `lists_`. Most znodes share their ACL.
    bool is_ephemeral = false;
    bool was_read = false;
    bool has_changed = false;
  };
  live_tree(operations from, std::string top, std::string as, kinds which)
      : from_(std::move(from)), top_(std::move(top)), as_(std::move(as)), kinds_(which) {}

  result<void> read_lists(progress& shown);
  void note_change(change found);

  operations from_;
  std::string top_;
  std::string as_;
  kinds kinds_;
  std::optional<std::int64_t> top_czxid_;  ///< Unset if the top znode is not among the entries.
  std::vector<known> known_;               ///< One for each entry.
  std::vector<change> changes_;
  std::vector<acl_list> lists_;
  std::vector<std::size_t> expected_;  ///< The entries that have not been requested yet, in reverse order.
  request_window ahead_;
  result<detail::nullable_node> taken_ = error(errc::no_node);
};

}  // namespace zkr::cli
