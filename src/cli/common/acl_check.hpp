#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "zkrecipes/acl.hpp"
#include "zkrecipes/operations.hpp"

// Decides on the ACL of new znodes before a command creates the first one.
namespace zkr::cli {

/// The permissions that most recipes need on their own znodes.
inline constexpr std::int32_t usual_permissions = perms::create | perms::remove | perms::read | perms::write;

struct acl_use {
  /// The directory in which the command creates znodes. It need not exist yet.
  std::string directory;
  /// The permissions that the ACL must give to this client.
  std::int32_t needed = usual_permissions;
  /// The znodes whose ACLs must also be strict for the recipe to be protected. An existing znode keeps its ACL.
  std::vector<std::string> relied_on = {};
  /// Whether everyone who can read an existing `directory` must be able to read the new znodes. If so, ZKR_DEFAULT_ACL does
  /// not apply.
  bool keeps_readers = false;
};

/// Chooses the ACL of a command's new znodes by the rule in `zkr acl --help`. `acl` holds the value of --acl on entry, and
/// the chosen ACL on return. Prints an error if the rule yields no ACL, if the server rejects the ACL, or if the ACL would
/// lock this client out. With --acl, it warns of each znode in `use.relied_on` that others may change although `acl` would
/// forbid that. Changes nothing on the server. @return an exit status.
[[nodiscard]] int choose_acl(operations client, const connection_settings& with, acl_list& acl, const acl_use& use,
                             const call_options& wait = {});

/// Whether ZKR_DEFAULT_ACL is the open ACL, or the client has neither that setting nor credentials.
[[nodiscard]] bool defaults_to_open_acl(const connection_settings& with);

/// Like connect_or_print_error(), but creates a missing chroot only if the ACL gives this client `usual_permissions`. The
/// check is needed because the client creates the chroot while it connects, before choose_acl() runs.
[[nodiscard]] std::optional<client> connect_for_acl(const connection_settings& with);

}  // namespace zkr::cli
