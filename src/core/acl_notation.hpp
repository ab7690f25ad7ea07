#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/acl.hpp"

// ACL entries in the notation of zkCli: SCHEME:ID:PERMISSIONS, as in "world:anyone:cdrwa".
namespace zkr::detail {

struct permission_name {
  char letter;
  std::int32_t bit;
};
inline constexpr std::array permission_names{permission_name{'c', perms::create}, permission_name{'d', perms::remove},
                                             permission_name{'r', perms::read}, permission_name{'w', perms::write},
                                             permission_name{'a', perms::admin}};

/// Returns nothing if the text is not an entry. The ID may contain colons.
[[nodiscard]] inline std::optional<acl_entry> parse_acl_entry(std::string_view text) {
  const auto first = text.find(':');
  const auto last = text.rfind(':');
  if (first == last) return std::nullopt;  // fewer than two colons
  acl_entry entry{0, std::string(text.substr(0, first)), std::string(text.substr(first + 1, last - first - 1))};
  for (const char letter : text.substr(last + 1)) {
    const auto found = std::find_if(permission_names.begin(), permission_names.end(),
                                    [letter](const permission_name& known) { return known.letter == letter; });
    if (found == permission_names.end()) return std::nullopt;
    entry.perms |= found->bit;
  }
  return entry;
}

}  // namespace zkr::detail
