#include <fnmatch.h>

#include <algorithm>
#include <vector>

#include "cli/bulk/request_window.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/server_clock.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/trees/tree_commands.hpp"
#include "cli/trees/tree_listing.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

bool asks_for_ages(const find_request& wanted) noexcept { return wanted.older || wanted.newer; }

bool asks_for_metadata(const find_request& wanted) noexcept {
  return wanted.ephemeral || wanted.owner || wanted.empty || wanted.larger || asks_for_ages(wanted);
}

bool matches(const tree_node& one, const find_request& wanted, std::int64_t now_ms) {
  const stat_t& stat = one.stat;
  if (!wanted.name.empty() && ::fnmatch(wanted.name.c_str(), std::string(node_name(one.path)).c_str(), 0) != 0) {
    return false;
  }
  const bool is_known = one.is_readable || stat.mzxid != 0;
  if (asks_for_metadata(wanted) && !is_known) return false;
  if ((wanted.ephemeral || wanted.owner) && stat.ephemeral_owner == 0) return false;
  if (wanted.owner && stat.ephemeral_owner != *wanted.owner) return false;
  if (wanted.empty && (stat.data_length != 0 || stat.num_children != 0)) return false;
  if (wanted.larger && static_cast<std::uint64_t>(stat.data_length) <= *wanted.larger) return false;
  const std::chrono::milliseconds age(now_ms - stat.mtime);
  return !(wanted.older && age <= *wanted.older) && !(wanted.newer && age >= *wanted.newer);
}

/// Whether an ACL entry gives a permission other than READ to world:anyone, or to all addresses, as ip:0.0.0.0/0 does.
bool lets_anyone_write(const acl_entry& entry) {
  if ((entry.perms & perms::all & ~perms::read) == 0) return false;
  if (entry.scheme == "world") return true;
  const auto slash = entry.id.find('/');
  return entry.scheme == "ip" && slash != std::string::npos &&
         entry.id.find_first_not_of('0', slash + 1) == std::string::npos;
}

/// Keeps the znodes that any client may change. Marks those whose ACL this client may not read as unreadable.
result<std::vector<tree_node*>> keep_world_writable(operations client, const std::vector<tree_node*>& nodes) {
  std::vector<tree_node*> kept;
  request_window window;
  for (auto* const one : nodes) {
    const auto take = [&, one](const result<node_acl>& acl) {
      if (acl && std::any_of(acl->acl.begin(), acl->acl.end(), lets_anyone_write)) kept.push_back(one);
      if (code_of(acl) == errc::no_auth) one->is_readable = false;
      if (!acl && code_of(acl) != errc::no_auth && code_of(acl) != errc::no_node) window.fail(acl.error());
    };
    if (window.admit()) client.async_get_acl(one->path, window.then<node_acl>(take));
  }
  if (auto read = window.finish(); !read) return read.error();
  return kept;
}

std::int64_t clock_of_servers(const connection_settings& settings) {
  const auto told = read_server_clock(settings);
  if (told) return *told;
  print_message("find: cannot read the servers' clock, so --older and --newer use the local clock: {}",
                printable(told.error().message()));
  return wall_clock_ms();
}

}  // namespace

int find_nodes(const connection_settings& settings, const find_request& wanted) {
  const auto with = connect_or_print_error(settings);
  if (!with) return exit_status::failure;
  const std::int64_t now_ms = asks_for_ages(wanted) ? clock_of_servers(settings) : 0;
  match_utf8();
  auto nodes = list_tree(*with, settings.timeout, wanted.path);
  if (!nodes) return print_error(nodes.error());
  std::vector<tree_node*> found;
  for (tree_node& one : *nodes) {
    if (matches(one, wanted, now_ms)) found.push_back(&one);
  }
  if (wanted.world_writable) {
    auto writable = keep_world_writable(*with, found);
    if (!writable) return print_error(writable.error());
    found = *std::move(writable);
  }
  std::string lines;
  auto objects = nlohmann::ordered_json::array();
  for (const tree_node* one : found) {
    if (wanted.json_text) {
      objects.push_back(listed_json(*one));
    } else {
      lines.append(one->path).push_back(wanted.ends_with_nul ? '\0' : '\n');
    }
  }
  return print_unreadable(*nodes, wanted.json_text ? print_json(objects) : print_raw(lines));
}

}  // namespace zkr::cli
