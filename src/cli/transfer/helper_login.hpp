#pragma once

#include <string>

#include "cli/transfer/location.hpp"

namespace zkr::cli {

/// A digest identity that gets temporary access to znodes whose own ACL would keep a copy from completing them.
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
  /// Returns "ZKR_AUTH=digest:...", with which any user on any host can continue, or "" for the user's own identity.
  [[nodiscard]] std::string to_continue() const;
  [[nodiscard]] bool is_generated() const noexcept { return is_generated_; }

 private:
  tree_end& to_;
  std::string credentials_;
  acl_entry entry_;
  bool is_generated_ = false;
};

}  // namespace zkr::cli
