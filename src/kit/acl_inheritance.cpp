#include "kit/acl_inheritance.hpp"

#include <algorithm>

namespace zkr::detail {
namespace {

bool allows_reading(const acl_entry& entry) { return (entry.perms & perms::read) != 0; }

bool names_identity(const acl_entry& entry, const identity& who) {
  return entry.scheme == who.scheme && entry.id == (hides_its_hash(entry) ? who.name + ":x" : who.name);
}

/// If several entries let a user read, as during a change of its password, the client cannot tell which is its own.
bool is_own_entry(const acl_entry& entry, const acl_list& parent, const std::vector<identity>& own) {
  const auto lets_user_read = [&entry](const acl_entry& other) {
    return other.id == entry.id && allows_reading(other);
  };
  return std::ranges::count_if(parent, lets_user_read) == 1 &&
         std::ranges::any_of(own, [&entry](const identity& who) { return names_identity(entry, who); });
}

/// The permissions that `parent` gives to each of the identities that the scheme auth stands for. An entry without
/// READ permission does not count, because it may have another password.
std::int32_t common_permissions(const acl_list& parent, const std::vector<identity>& own) {
  std::int32_t common = perms::all;
  for (const auto& who : own) {
    if (who.scheme == "ip") continue;
    std::int32_t granted = 0;
    for (const auto& entry : parent) granted |= names_identity(entry, who) && allows_reading(entry) ? entry.perms : 0;
    common &= granted;
  }
  return common;
}

}  // namespace

bool hides_its_hash(const acl_entry& entry) noexcept { return entry.scheme == "digest" && entry.id.ends_with(":x"); }

bool can_be_copied(const acl_list& acl) noexcept { return std::ranges::none_of(acl, hides_its_hash); }

std::optional<acl_list> acl_for_readers(const acl_list& parent, const std::vector<identity>& own) {
  const bool is_public = std::ranges::any_of(
      parent, [](const acl_entry& entry) { return entry.scheme == "world" && allows_reading(entry); });
  acl_list copied;
  bool needs_own = false;
  for (const auto& entry : parent) {
    if (!hides_its_hash(entry)) {
      copied.push_back(entry);
    } else if (!is_public && allows_reading(entry)) {  // The other permissions are of no use.
      if (!is_own_entry(entry, parent, own)) return std::nullopt;
      needs_own = true;
    }
  }
  if (!needs_own) return copied.empty() ? std::nullopt : std::optional(copied);
  const auto common = common_permissions(parent, own);
  if ((common & perms::read) == 0) return std::nullopt;
  copied.push_back({common, "auth", ""});
  return copied;
}

}  // namespace zkr::detail
