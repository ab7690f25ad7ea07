#include "cli/common/acl_text.hpp"

#include "cli/common/text.hpp"
#include "core/acl_notation.hpp"

namespace zkr::cli {

std::string acl_text(const acl_entry& entry) {
  return entry.scheme + ':' + entry.id + ':' + permission_letters(entry.perms);
}

std::string permission_letters(std::int32_t permissions) {
  std::string letters;
  for (const auto& known : detail::permission_names) {
    if ((permissions & known.bit) != 0) letters.push_back(known.letter);
  }
  return letters;
}

std::optional<acl_entry> parse_acl(std::string_view text) { return detail::parse_acl_entry(text); }

std::string acl_argument_error(std::string_view text) {
  if (detail::is_acl_list(text))
    return "'" + printable(text) + "' is a list of ACL entries; give each entry as an argument of its own";
  const auto entry = parse_acl(text);
  if (entry && !detail::hides_its_hash(*entry)) return {};
  return "'" + printable(text) +
         (entry ? "' has x in place of the password hash; give the real hash"
                : "' is not an ACL entry; use SCHEME:ID:PERMISSIONS, such as world:anyone:cdrwa");
}

}  // namespace zkr::cli
