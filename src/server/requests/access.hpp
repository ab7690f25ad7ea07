#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/acl.hpp"

// Authentication and ACL checks: ZooKeeper's schemes world, auth, digest, ip, sasl and x509, and its superuser.
namespace zkr::backend {

/// An authenticated identity of a connection.
struct principal {
  std::string scheme;
  std::string id;

  friend bool operator==(const principal&, const principal&) = default;
};
using principals = std::vector<principal>;
inline constexpr std::string_view sasl_scheme = "sasl";
inline constexpr std::string_view x509_scheme = "x509";

/// Returns the identities that an auth request adds, or nothing if the scheme is unknown. `super_id` is the superuser's
/// digest ID, or "".
[[nodiscard]] std::optional<principals> authenticate(std::string_view scheme, std::string_view credentials,
                                                     std::string_view peer_address, std::string_view super_id);

/// True if an entry of `list` grants one of the `wanted` permissions to one of `who`. An empty ACL grants everything.
[[nodiscard]] bool permits(const acl_list& list, std::int32_t wanted, const principals& who) noexcept;

/// The schemes that ACLs may use in addition to world, digest and ip. A scheme is accepted only if the server
/// has it enabled.
struct accepted_ids {
  bool sasl = false;
  bool x509 = false;
};

/// Converts a client's ACL to its stored form: duplicates are removed, and "auth" is replaced by the connection's
/// identities. Returns nothing if the ACL is empty or an entry is malformed (error -114).
[[nodiscard]] std::optional<acl_list> normalised(const acl_list& list, const principals& who, accepted_ids also);

/// Returns the ACL without password hashes, as clients without ADMIN permission see it.
[[nodiscard]] acl_list masked(const acl_list& list);

/// Returns the name that whoAmI shows: the user of a digest identity, and the whole ID for other schemes.
[[nodiscard]] std::string_view user_name(const principal& who) noexcept;

}  // namespace zkr::backend
