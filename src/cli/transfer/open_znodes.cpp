#include "cli/transfer/open_znodes.hpp"

#include <fmt/format.h>

#include <map>
#include <string>
#include <string_view>

#include "cli/common/acl_check.hpp"
#include "cli/common/text.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

bool protects(std::int32_t public_perms) { return (public_perms & usual_permissions) != usual_permissions; }

struct nearest_znode {
  std::string_view path;
  bool is_protected = false;
};

/// Returns the nearest znode at or above `path` that the target has or gets from the source.
result<nearest_znode> find_nearest_znode(const importer& work, std::string_view path) {
  operations target = work.target();
  for (;; path = parent_path(path)) {
    if (const auto which = work.source().find(path); which && work.is_to_be_written(*which)) {
      const auto& entry = work.source().entries()[*which];
      if (work.is_missing(*which) || entry.has_acl) return nearest_znode{path, protects(entry.public_perms)};
    }
    const auto acl = target.get_acl(std::string(path));
    if (acl) return nearest_znode{path, protects(public_permissions(acl->acl))};
    if (acl.error().code() == errc::no_auth) return nearest_znode{path, true};
    if (acl.error().code() != errc::no_node || path == "/") return acl.error();
  }
}

}  // namespace

result<void> check_open_znodes(const importer& work) {
  const auto refusal = [](std::string why) { return error(errc::invalid_state, {}, {}, std::move(why)); };
  const auto& entries = work.source().entries();
  std::map<std::string_view, nearest_znode> by_parent;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const auto& entry = entries[i];
    if (!work.is_missing(i) || entry.path == "/") continue;
    const auto parent = parent_path(entry.path);
    if (entry.has_acl && (entry.parent != node_source::no_parent || parent == "/")) continue;
    if (!by_parent.contains(parent)) {
      const auto found = find_nearest_znode(work, parent);
      if (!found) return found.error();
      by_parent.emplace(parent, *found);
    }
    const nearest_znode& above = by_parent.at(parent);
    if (above.path != parent && (above.is_protected || protects(entry.public_perms))) {
      return refusal(fmt::format(
          "the missing parent {} would be open to every client, although {} is protected; create it first with zkr "
          "create -p {}{}",
          parent, above.is_protected ? above.path : std::string_view(entry.path), shell_word(std::string(parent)),
          above.is_protected ? "" : " --acl ENTRY"));
    }
    if (!entry.has_acl && above.is_protected) {
      return refusal(
          fmt::format("{} would be open to every client, although {} is protected; add the field acl to line {}",
                      entry.path, above.path, entry.line));
    }
  }
  return {};
}

}  // namespace zkr::cli
