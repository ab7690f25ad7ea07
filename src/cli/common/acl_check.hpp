#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "zkrecipes/acl.hpp"
#include "zkrecipes/operations.hpp"

// Checks the value of --acl before a command creates its first znode.
namespace zkr::cli {

/// The permissions that most recipes need on their own znodes.
inline constexpr std::int32_t usual_permissions = perms::create | perms::remove | perms::read | perms::write;

/// What a command is going to do with its ACL.
struct acl_use {
  /// The directory in which the command creates znodes. It need not exist yet.
  std::string directory;
  /// The permissions that the ACL must give to this client.
  std::int32_t needed = usual_permissions;
  /// The znodes whose ACLs the protection depends on. If they exist already, they keep the ACL that they have.
  std::vector<std::string> relied_on = {};
};

/// Prints an error if the server rejects `acl`, or if `acl` would lock this client out. Prints a warning for each znode of
/// `relied_on` that others may change although `acl` would not let them. Changes nothing on the server, and does nothing
/// if `acl` is empty. @return an exit status.
[[nodiscard]] int check_acl(operations client, const acl_list& acl, const acl_use& use, const call_options& wait = {});

/// Like connect_or_complain(). A client can create its chroot with the ACL while it connects, which is before check_acl(). This one
/// does so only if the ACL gives it the usual permissions.
[[nodiscard]] std::optional<client> connect_for_acl(const connection_settings& with);

/// Returns the ACL of `path`, for new znodes below it if no --acl was given. The result is empty if the znode cannot be read, or,
/// with a warning, if the server hides a part of the ACL.
[[nodiscard]] result<acl_list> inherited_acl(operations client, const std::string& path, const call_options& wait);

}  // namespace zkr::cli
