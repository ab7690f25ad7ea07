#include "client/core/acl_trial.hpp"

#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

namespace zkr::detail::acl_trial_test {
namespace {

using strings = std::vector<std::string>;

/// Describes each operation by its path and by the permission that is reported if the server denies it.
strings operations_of(std::int32_t needed) {
  const acl_trial trial("/a", read_acl(), needed);
  strings all;
  for (const auto& one : trial.steps().operations()) {
    error denied(errc::no_auth);
    denied.set_failed_operation(all.size());
    const auto path = std::visit([](const auto& operation) { return operation.path; }, one);
    all.push_back((path + " ").append(trial.denied_permission(denied)));
  }
  return all;
}

TEST(acl_trial, tries_only_the_needed_permissions_and_ends_with_a_missing_znode) {
  EXPECT_EQ(operations_of(0), (strings{"/a ", "/a/missing "}));
  EXPECT_EQ(operations_of(perms::write), (strings{"/a ", "/a WRITE", "/a/missing "}));
  EXPECT_EQ(operations_of(perms::all),
            (strings{"/a ", "/a/child CREATE", "/a/child DELETE", "/a READ", "/a WRITE", "/a/missing "}));
}

TEST(acl_trial, creates_a_child_in_order_to_delete_it) {
  EXPECT_EQ(operations_of(perms::remove), (strings{"/a ", "/a/child CREATE", "/a/child DELETE", "/a/missing "}));
}

TEST(acl_trial, blames_no_permission_for_other_errors) {
  const acl_trial trial("/a", read_acl(), perms::all);
  error full(errc::quota_exceeded);
  full.set_failed_operation(1);
  EXPECT_EQ(trial.denied_permission(full), "");
  EXPECT_EQ(trial.denied_permission(error(errc::no_auth)), "");
}

}  // namespace
}  // namespace zkr::detail::acl_trial_test
