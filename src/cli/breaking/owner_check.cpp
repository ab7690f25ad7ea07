#include "cli/breaking/owner_check.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/bulk/request_window.hpp"
#include "cli/status/recognition.hpp"
#include "recipes/common/queue/reservation_name.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "recipes/work_queue/layout.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::cli {
namespace {

using recipes::partitions::group_paths;

error znode_in_use(const std::string& path, std::string why) {
  return error(errc::invalid_state, "remove", path, std::move(why));
}

error must_be_asked(const std::string& path) {
  return znode_in_use(path,
                      "it belongs to a lock or an election, and deleting it could allow two holders; use zkr rm -r, "
                      "which asks a holder first");
}

}  // namespace

bool runs_under(const std::string& znode) { return std::ranges::count(enclosing_holders(), znode) != 0; }

result<void> owner_check::check_single(const std::string& path, const result<stat_t>& stat) {
  // Deleting a znode needs no permission on that znode.
  if (code_of(stat) == errc::no_auth && !may_be_contender(path)) return {};
  if (!stat) return error(stat.error().code(), "remove", path, stat.error().detail());
  if (stat->ephemeral_owner == 0 && !recipes::is_reservation(path)) return {};
  if (may_be_contender(path)) return must_be_asked(path);
  if (stat->version != 0) {  // The leader of a claim election writes its znode once, together with the epoch.
    const auto epoch = on_.exists(recipes::default_epoch_path(path));
    if (epoch && epoch->mzxid >= stat->czxid) return must_be_asked(path);
    if (!epoch && code_of(epoch) != errc::no_node && code_of(epoch) != errc::no_auth) return epoch.error();
  }
  return check_unaskable(path, path);
}

result<void> owner_check::check_tree(const std::string& root,
                                     const std::map<std::string, stat_t, std::less<>>& ephemerals) {
  // Contenders are ephemeral, so the directories inside the tree need no listing.
  for (const auto& [path, stat] : ephemerals) {
    if (path != root) names_[std::string(parent_path(path))].emplace_back(node_name(path));
  }
  for (const auto& [path, stat] : ephemerals) {
    if (may_be_contender(path)) continue;
    if (auto checked = check_unaskable(path, root); !checked) return checked;
  }
  return {};
}

result<void> owner_check::check_unaskable(const std::string& path, std::string_view root) {
  if (recipes::tree_guard::is_guard_name(node_name(path))) return {};
  const auto directory = parent_path(path);
  result<void> checked;
  if (node_name(directory) == "workers") checked = check_worker(path);
  if (node_name(directory) == group_paths::owners && directory.size() <= root.size()) checked = check_partition(path);
  return checked && stranger_pattern(path) ? check_stranger(path, path != root) : checked;
}

/// A claim counts for as long as its worker's znode exists.
result<void> owner_check::check_worker(const std::string& path) {
  const recipes::tasks::layout queue{std::string(parent_path(parent_path(path)))};
  const auto claims = names_in(queue.taken);
  if (!claims.has_value()) return claims.error();
  for (const auto& name : **claims) {
    const auto claim = recipes::tasks::claim_name::parse(name);
    if (!claim || claim->worker != recipes::tasks::worker_key(node_name(path))) continue;
    if (runs_under(join_path(queue.taken, name))) continue;
    return znode_in_use(path, fmt::format("this worker is running task {}, and cannot be asked to stop; stop its "
                                          "process, which `zkr who` shows, and run the command again",
                                          claim->task.id));
  }
  return {};
}

result<void> owner_check::check_partition(const std::string& path) {
  const auto config = on_.get(join_path(parent_path(parent_path(path)), group_paths::config));
  if (!config && code_of(config) != errc::no_node) return config.error();
  if (!config || !config->data.starts_with(recipes::partitions::config_prefix)) return {};
  return znode_in_use(path,
                      "a member owns this partition, and deleting the znode could allow two owners; run zkr partitions "
                      "with --drain, or stop the owner's process");
}

/// A sequential znode with an unknown name may be anything, such as the member of a group, unless a lock uses its directory.
/// @param is_queue_taken  A takeover handles that lock, with the contenders that match one of its own patterns.
result<void> owner_check::check_stranger(const std::string& path, bool is_queue_taken) {
  const std::string directory(parent_path(path));
  auto queue = queues_.find(directory);
  if (queue == queues_.end()) {
    const auto listed = names_in(directory);
    if (!listed.has_value()) return listed.error();
    const auto& names = **listed;
    const auto is_contender = [&](const std::string& name) { return is_in_a_queue(join_path(directory, name)); };
    queue =
        queues_.try_emplace(directory, with_own_patterns({}, names), std::ranges::any_of(names, is_contender)).first;
  }
  const auto& [patterns, has_contenders] = queue->second;
  const auto matches = [&path](const std::string& pattern) { return has_marker(path, pattern); };
  if (!has_contenders || (is_queue_taken && std::ranges::any_of(patterns, matches))) return {};
  return znode_in_use(
      path,
      "its owner may hold the lock in this directory, and is not a client of zkrecipes, so it cannot be "
      "asked; stop its process, and run the command again");
}

result<const std::vector<std::string>*> owner_check::names_in(const std::string& directory) {
  auto known = names_.find(directory);
  if (known == names_.end()) {
    auto listed = on_.children(directory);
    if (!listed && code_of(listed) != errc::no_node) return listed.error();
    known = names_.emplace(directory, listed ? std::move(listed->names) : std::vector<std::string>()).first;
  }
  return &std::as_const(known->second);
}

}  // namespace zkr::cli
