#include "kit/acl_inheritance.hpp"

#include <algorithm>

namespace zkr::detail {
namespace {

bool names_identity(const acl_entry& entry, const identity& who) {
  return entry.scheme == who.scheme && entry.id == (hides_its_hash(entry) ? who.name + ":x" : who.name);
}

/// Whether the ACL has exactly one entry for `who`, and that entry gives these permissions. A user can have several entries,
/// as during a password change. The client then cannot tell which entry matches its own password.
bool has_only_entry(const acl_list& acl, const identity& who, std::int32_t permissions) {
  const auto names_it = [&who](const acl_entry& entry) { return names_identity(entry, who); };
  return std::ranges::count_if(acl, names_it) == 1 && std::ranges::find_if(acl, names_it)->perms == permissions;
}

}  // namespace

bool hides_its_hash(const acl_entry& entry) noexcept { return entry.scheme == "digest" && entry.id.ends_with(":x"); }

bool can_be_copied(const acl_list& acl) noexcept { return std::ranges::none_of(acl, hides_its_hash); }

std::int32_t public_permissions(const acl_list& acl) noexcept {
  std::int32_t all = 0;
  for (const acl_entry& one : acl) {
    if (one.scheme == "world" && one.id == "anyone") all |= one.perms;
  }
  return all;
}

std::optional<acl_list> whole_acl(const acl_list& shown, const std::vector<identity>& own) {
  if (can_be_copied(shown)) return shown;
  acl_list whole;
  std::int32_t own_perms = 0;
  for (const auto& entry : shown) {
    if (!hides_its_hash(entry)) {
      whole.push_back(entry);
      continue;
    }
    // Fails if the entry with the hidden hash is not this client's own. If the entry gives ADMIN permission, it is not ours
    // even if the user name matches: the server would have shown the hash to a client with ADMIN permission.
    const auto is_named = [&entry](const identity& who) { return names_identity(entry, who); };
    if ((entry.perms & perms::admin) != 0 || std::ranges::none_of(own, is_named)) return std::nullopt;
    own_perms = entry.perms;
  }
  // One `auth` entry replaces the entries with hidden hashes. The server expands `auth` to every identity of the client
  // except its IP address. The ACL therefore stays the same only if each such identity already has exactly `own_perms`.
  for (const auto& who : own) {
    if (who.scheme != "ip" && !has_only_entry(shown, who, own_perms)) return std::nullopt;
  }
  whole.push_back({own_perms, "auth", ""});
  return whole;
}

}  // namespace zkr::detail
