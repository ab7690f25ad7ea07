#pragma once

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

/// Returns an ACL for a znode that is only read once it has been created. It has the same readers as `parent`, and
/// gives no permission that `parent` does not give. Returns nothing if that is impossible.
/// @param own  This client's identities, if they are known. They can stand in for hidden entries.
[[nodiscard]] std::optional<acl_list> acl_for_readers(const acl_list& parent, const std::vector<identity>& own = {});

}  // namespace zkr::detail
