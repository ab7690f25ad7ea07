#pragma once

#include <string>

#include "cli/transfer/location.hpp"

namespace zkr::cli {

/// A digest identity for copying znodes with restrictive ACLs. If a znode's ACL would keep the importer from creating
/// its children or finishing it, the importer adds an ACL entry for this identity, and removes the entry at the end.
///
/// A run that continues a killed run needs the same identity. If the client has digest credentials, they are used. Otherwise
/// the identity is derived from the target and a random key in the user's state directory.
class helper_login {
 public:
  explicit helper_login(tree_end& to);

  /// Authenticates the client, if that has not happened yet. Call it before `entry`.
  result<void> authenticate();
  [[nodiscard]] const acl_entry& entry() const noexcept { return entry_; }
  /// Whether an ACL entry is one that this run or an earlier run has added.
  [[nodiscard]] bool is_temporary(const acl_entry& one) const;
  /// Returns "ZKR_AUTH=digest:...", with which any user on any host can continue an interrupted copy. Returns "" if the
  /// identity was not generated, but comes from the user's own credentials.
  [[nodiscard]] std::string to_continue() const;
  [[nodiscard]] bool is_generated() const noexcept { return is_generated_; }

 private:
  tree_end& to_;
  std::string credentials_;
  acl_entry entry_;
  bool is_generated_ = false;
};

}  // namespace zkr::cli
