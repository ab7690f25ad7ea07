#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/breaking/takeover.hpp"
#include "cli/bulk/request_window.hpp"

// Finds out whether `zkr rm -r` may delete a tree, before it disturbs a holder or deletes a znode. The checks change nothing.
namespace zkr::cli {

/// @par Errors  no_auth: a znode has children that this client may not list. Also the errors of requests.
[[nodiscard]] result<void> check_hidden_children(operations on, std::optional<duration> timeout,
                                                 const scanned_tree& tree);

/// Repeats the check of the DELETE permission after the holders have given up their znodes.
/// @param was_checked  `tree` has passed a delete_permission_check, so only the znodes that it skipped are left.
/// @par Errors  Those of delete_permission_check::finish().
[[nodiscard]] result<void> check_before_deleting(const operations& on, std::optional<duration> timeout,
                                                 const scanned_tree& tree, bool was_checked);

/// Reads the ACLs of the parents while the tree is scanned, so that all of them add one round trip.
class delete_permission_check {
 public:
  delete_permission_check(operations on, std::optional<duration> timeout)
      : on_(std::move(on)), timeout_(timeout), window_(on_, timeout) {}
  delete_permission_check(const delete_permission_check&) = delete;
  delete_permission_check& operator=(const delete_permission_check&) = delete;

  /// Call this for the parent of each znode in the tree, including that of the root.
  void add_parent(std::string path);
  /// @param skips_holders  Leaves out the ephemeral znodes that their owners may delete when the command asks them to.
  /// @par Errors  no_auth: this client may not delete a znode. Also the errors of requests.
  [[nodiscard]] result<void> finish(const scanned_tree& tree, bool skips_holders);

 private:
  void read_acls();
  void read_acl(std::string path);

  operations on_;
  std::optional<duration> timeout_;
  std::vector<std::string> unread_;
  request_window window_;
  /// The parents whose ACL is not open. Those with equal ACLs share a number, and one with an unreadable ACL has its own.
  std::map<std::string, std::size_t, std::less<>> groups_;
  std::map<std::string, std::size_t> group_of_acl_;
};

}  // namespace zkr::cli
