#include "cli/common/acl_text.hpp"

#include <algorithm>
#include <array>

#include "cli/common/text.hpp"
#include "kit/acl_inheritance.hpp"

namespace zkr::cli {
namespace {

struct permission_name {
  char letter;
  std::int32_t bit;
};
constexpr std::array permission_names{permission_name{'c', perms::create}, permission_name{'d', perms::remove},
                                      permission_name{'r', perms::read}, permission_name{'w', perms::write},
                                      permission_name{'a', perms::admin}};

}  // namespace

std::string acl_text(const acl_entry& entry) {
  return entry.scheme + ':' + entry.id + ':' + permission_letters(entry.perms);
}

std::string permission_letters(std::int32_t permissions) {
  std::string letters;
  for (const permission_name& known : permission_names) {
    if ((permissions & known.bit) != 0) letters.push_back(known.letter);
  }
  return letters;
}

std::optional<acl_entry> parse_acl(std::string_view text) {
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

std::string acl_argument_error(std::string_view text) {
  const auto entry = parse_acl(text);
  if (entry && !detail::hides_its_hash(*entry)) return {};
  return "'" + printable(text) +
         (entry ? "' has x in place of the password hash; give the real hash"
                : "' is not an ACL entry; use SCHEME:ID:PERMISSIONS, such as world:anyone:cdrwa");
}

}  // namespace zkr::cli
