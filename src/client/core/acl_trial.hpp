#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/acl.hpp"
#include "zkrecipes/error.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::detail {

/// A transaction that tests an ACL. It creates a znode with the ACL, tries an operation for each permission, and then fails on
/// purpose. The server thus evaluates the ACL, with all of its schemes and superusers, but writes nothing.
class acl_trial {
 public:
  /// @param path A znode that does not exist, although its parent does. Otherwise the first operation fails.
  /// @param needed The permissions to test. Testing DELETE also tests CREATE, because a child must be created first.
  /// ADMIN is not tested.
  acl_trial(const std::string& path, const acl_list& acl, std::int32_t needed) {
    const auto tries = [&](std::int32_t permissions, std::string_view name) {
      if ((needed & permissions) != 0) tried_.push_back(name);
      return (needed & permissions) != 0;
    };
    steps_.create(path, {}, {.acl = acl});
    if (tries(perms::create | perms::remove, "CREATE")) steps_.create(path + "/child");
    if (tries(perms::remove, "DELETE")) steps_.remove(path + "/child");
    if (tries(perms::read, "READ")) steps_.check(path);
    if (tries(perms::write, "WRITE")) steps_.set(path, {});
    steps_.check(path + "/missing");
  }

  [[nodiscard]] const transaction& steps() const noexcept { return steps_; }

  /// Returns the name of the permission that the ACL does not give to this client, or an empty string if the
  /// transaction has failed for another reason.
  [[nodiscard]] std::string_view denied_permission(const error& failure) const {
    const auto at = failure.failed_operation().value_or(0);
    return failure.code() == errc::no_auth && at > 0 && at <= tried_.size() ? tried_[at - 1] : std::string_view();
  }

 private:
  transaction steps_;
  std::vector<std::string_view> tried_;  // The permission that each operation after the first one needs.
};

}  // namespace zkr::detail
