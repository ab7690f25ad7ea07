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

error open_znode_refusal(std::string why) { return error(errc::invalid_state, {}, {}, std::move(why)); }

struct target_znode {
  std::string_view path;
  std::int32_t public_perms = 0;
  bool is_readable = true;  ///< An ACL that this client may not read counts as private.
};

result<target_znode> existing_znode(std::string_view path, const result<node_acl>& reply) {
  if (code_of(reply) == errc::no_auth) return target_znode{path, 0, false};
  if (!reply) return reply.error();
  return target_znode{path, public_permissions(reply->acl)};
}

error opening_refusal(const node_source::entry& copy, const target_znode& other) {
  // Use no_auth if the ACL was unreadable, because the tool then adds advice on how to authenticate.
  return error(other.is_readable ? errc::invalid_state : errc::no_auth, {}, {},
               fmt::format("the copy {} would give every client the permissions {}, which the existing znode {} does "
                           "not give; protect the source, or use --allow-open",
                           copy.path, permission_letters(copy.public_perms & ~other.public_perms), other.path));
}

/// Returns the nearest znode at or above `path` that the target has or gets from the source.
result<target_znode> find_nearest_znode(const importer& work, std::string_view path) {
  operations target = work.target();
  for (;; path = parent_path(path)) {
    if (const auto which = work.source().find(path); which && work.is_to_be_written(*which)) {
      const auto& entry = work.source().entries()[*which];
      const bool gets_acl = work.is_missing(*which) || (entry.has_acl && work.is_in_the_way(*which));
      if (gets_acl) return target_znode{path, entry.public_perms};
    }
    auto found = existing_znode(path, target.get_acl(std::string(path)));
    if (code_of(found) != errc::no_node || path == "/") return found;
  }
}

/// Whether a copied znode would give everyone a permission that its target ancestor `above` does not. A permission that the
/// znode's parent in the source withholds does not count, because the source's znode is then open on purpose.
bool opens_tree(const importer& work, const node_source::entry& copy, const target_znode& above) {
  // Many ensembles restrict only writes to their root, and leave the applications below it open. So accept an open copy
  // below a root that every client may read, unless ZKR_DEFAULT_ACL shows that the user wants protected znodes.
  const acl_list& setting = work.target_end().settings.other.default_acl;
  const bool wants_protection = !setting.empty() && public_permissions(setting) != perms::all;
  if (above.path == "/" && (above.public_perms & perms::read) != 0 && !wants_protection) return false;
  const node_source& source = work.source();
  const auto own_parent =
      copy.parent == node_source::no_parent ? perms::all : source.entries()[copy.parent].public_perms;
  return !detail::exposes_children(above.public_perms) && (copy.public_perms & own_parent & ~above.public_perms) != 0;
}

result<void> check_new_znode(const importer& work, const node_source::entry& entry, const target_znode& above) {
  const auto parent = parent_path(entry.path);
  const bool is_protected = protects(above.public_perms);
  if (above.path != parent && (is_protected || protects(entry.public_perms))) {
    return open_znode_refusal(fmt::format(
        "the missing parent {} would be open to every client, although {} is protected; create it first with zkr "
        "create -p {}{}",
        parent, is_protected ? above.path : std::string_view(entry.path), shell_word(std::string(parent)),
        is_protected ? "" : " --acl ENTRY"));
  }
  if (work.target_end().allows_open) return {};
  if (!entry.has_acl && (is_protected || !defaults_to_open_acl(work.target_end().settings))) {
    return open_znode_refusal(fmt::format(
        "{} would be open to every client, although {}; add the field acl to line {}, or use --allow-open", entry.path,
        is_protected ? fmt::format("{} is protected", above.path) : "this client has credentials or ZKR_DEFAULT_ACL",
        entry.line));
  }
  if (opens_tree(work, entry, above)) return opening_refusal(entry, above);
  return {};
}

result<void> check_replaced_acls(const importer& work) {
  operations target = work.target();
  request_window window;
  const auto& entries = work.source().entries();
  for (std::size_t i = 0; i < entries.size() && window.admit(); ++i) {
    const auto& entry = entries[i];
    if (!work.is_in_the_way(i) || !work.is_to_be_written(i) || !entry.has_acl || entry.public_perms == 0) continue;
    const auto take = [&window, &entry](const result<node_acl>& reply) {
      const auto now = existing_znode(entry.path, reply);
      if (!now && now.error().code() != errc::no_node) window.fail(now.error());
      if (now && (entry.public_perms & ~now->public_perms) != 0) window.fail(opening_refusal(entry, *now));
    };
    target.async_get_acl(entry.path, window.then<node_acl>(take));
  }
  return window.finish();
}

}  // namespace

result<void> check_open_znodes(const importer& work) {
  const auto& entries = work.source().entries();
  std::map<std::string_view, target_znode> by_parent;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const auto& entry = entries[i];
    if (!work.is_missing(i) || entry.path == "/") continue;
    const auto parent = parent_path(entry.path);
    const bool joins_target =
        entry.parent == node_source::no_parent || parent == "/" || work.is_in_the_way(entry.parent);
    if (entry.has_acl && !joins_target) continue;
    if (!by_parent.contains(parent)) {
      const auto found = find_nearest_znode(work, parent);
      if (!found) return found.error();
      by_parent.emplace(parent, *found);
    }
    if (auto checked = check_new_znode(work, entry, by_parent.at(parent)); !checked) return checked;
  }
  return work.target_end().allows_open ? result<void>() : check_replaced_acls(work);
}

}  // namespace zkr::cli
