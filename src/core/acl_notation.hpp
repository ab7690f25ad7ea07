#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/ascii.hpp"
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

/// Whether `text` has several ACL entries, as in zkCli's sasl:ann:cdrwa,world:anyone:r. A comma alone does not show
/// that, because the ID of a single entry may contain commas and colons, as in x509:CN=ann,OU=ops:r.
[[nodiscard]] inline bool is_acl_list(std::string_view text) {
  constexpr std::string_view separators = ",; \t\r\n";
  constexpr std::array schemes{"auth", "digest", "ip", "sasl", "world", "x509"};
  const auto is_word = [](std::string_view some) { return std::ranges::all_of(some, is_ascii_alphanumeric); };
  for (auto at = text.find_first_of(separators); at != std::string_view::npos;
       at = text.find_first_of(separators, at + 1)) {
    const auto before = text.substr(0, at);
    const auto after = text.substr(std::min(text.find_first_not_of(separators, at), text.size()));
    const auto scheme = after.substr(0, after.find(':'));
    if (scheme.empty() || !is_word(scheme) || std::ranges::count(after, ':') < 2) continue;
    const bool follows_entry = std::ranges::count(before, ':') >= 2 && is_word(before.substr(before.rfind(':') + 1));
    if (follows_entry || std::find(schemes.begin(), schemes.end(), scheme) != schemes.end()) return true;
  }
  return false;
}

/// Returns nothing if the text is not one entry. The ID may contain colons.
[[nodiscard]] inline std::optional<acl_entry> parse_acl_entry(std::string_view text) {
  const auto first = text.find(':');
  const auto last = text.rfind(':');
  if (first == last || is_acl_list(text)) return std::nullopt;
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
