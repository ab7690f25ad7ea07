#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kit/acl_inheritance.hpp"
#include "zkrecipes/acl.hpp"

// ACL entries in the notation of zkCli: SCHEME:ID:PERMISSIONS, as in "world:anyone:cdrwa".
namespace zkr::cli {

using detail::public_permissions;

[[nodiscard]] std::string acl_text(const acl_entry& entry);
/// Returns the letters of a set of permissions, as in "cdr".
[[nodiscard]] std::string permission_letters(std::int32_t permissions);
/// Returns nothing if the text is not exactly one ACL entry.
[[nodiscard]] std::optional<acl_entry> parse_acl(std::string_view text);
/// Explains why a command-line argument is not a usable ACL entry. Returns an empty string if it is one.
[[nodiscard]] std::string acl_argument_error(std::string_view text);

}  // namespace zkr::cli
