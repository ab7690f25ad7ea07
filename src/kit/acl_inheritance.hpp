#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "zkrecipes/acl.hpp"

// Derives the ACL of a new znode from that of an existing one. A server hides the password hashes in an ACL from a
// client without ADMIN permission, so such entries cannot be copied.
namespace zkr::detail {

/// Whether the server shows the entry as "digest:USER:x". No password matches such an entry.
[[nodiscard]] bool hides_its_hash(const acl_entry& entry) noexcept;

/// Whether the ACL can be given to another znode as it is.
[[nodiscard]] bool can_be_copied(const acl_list& acl) noexcept;

/// Returns the permissions that an ACL gives to world:anyone.
[[nodiscard]] std::int32_t public_permissions(const acl_list& acl) noexcept;

/// Whether these permissions of world:anyone on a znode let every client list, delete and replace its children.
[[nodiscard]] constexpr bool exposes_children(std::int32_t public_perms) noexcept {
  return (~public_perms & (perms::create | perms::remove | perms::read)) == 0;
}

/// Returns an ACL that gives every identity the same permissions as `shown`, or nothing if the server hides the password
/// hash of another user.
/// @param own  This client's identities. The scheme auth replaces their hidden entries.
[[nodiscard]] std::optional<acl_list> whole_acl(const acl_list& shown, const std::vector<identity>& own);

}  // namespace zkr::detail
