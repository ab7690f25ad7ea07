#include "cli/breaking/removal_check.hpp"

#include <algorithm>
#include <unordered_set>

#include "cli/bulk/write_trials.hpp"
#include "cli/common/acl_text.hpp"
#include "cli/status/recognition.hpp"
#include "core/batch.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

using recipes::partitions::group_paths;

/// Whether a takeover may get the owner to delete this znode: a contender, the claim of an election, which is written
/// once after its creation, or the claim of a partition.
bool may_be_given_up(const scanned_tree& tree, const std::string& path) {
  const auto found = tree.ephemerals.find(path);
  return found != tree.ephemerals.end() &&
         (may_be_contender(path) || found->second.version != 0 || node_name(parent_path(path)) == group_paths::owners);
}

bool lets_anyone_delete(const acl_entry& entry) {
  return entry.scheme == "world" && (entry.perms & perms::remove) != 0;
}

}  // namespace

result<void> check_hidden_children(operations on, std::optional<duration> timeout, const scanned_tree& tree) {
  const auto outcomes = run_trials(std::move(on), timeout, tree.denied.size(),
                                   [&tree](std::size_t i) { return deletion_trial(tree.denied[i].path()); });
  if (!outcomes) return outcomes.error();
  for (std::size_t i = 0; i < outcomes->size(); ++i) {
    if ((*outcomes)[i].code() == errc::not_empty) return tree.denied[i];
  }
  return {};
}

result<void> check_before_deleting(const operations& on, std::optional<duration> timeout, const scanned_tree& tree,
                                   bool was_checked) {
  std::unordered_set<std::string_view> parents;
  delete_permission_check permission(on, timeout);
  for (const auto& one : tree.znodes) {
    if (was_checked && !may_be_given_up(tree, one.path)) continue;
    if (const auto parent = parent_path(one.path); parents.insert(parent).second)
      permission.add_parent(std::string(parent));
  }
  return permission.finish(tree, false);
}

void delete_permission_check::add_parent(std::string path) {
  constexpr std::size_t sent_together = 64;
  unread_.push_back(std::move(path));
  if (unread_.size() >= sent_together) read_acls();
}

void delete_permission_check::read_acls() {
  detail::batch requests;  // Sends the requests with fewer system calls.
  for (auto& path : unread_) read_acl(std::move(path));
  unread_.clear();
}

void delete_permission_check::read_acl(std::string path) {
  if (!window_.admit()) return;
  auto take = [this, path](const result<node_acl>& acl) {
    if (!acl && code_of(acl) != errc::no_auth) {
      if (code_of(acl) != errc::no_node) window_.fail(acl.error());
      return;
    }
    if (acl && std::any_of(acl->acl.begin(), acl->acl.end(), lets_anyone_delete)) return;
    std::string text;
    for (const auto& entry : acl ? acl->acl : acl_list()) text += acl_text(entry) + ' ';
    const std::size_t unused = groups_.size();
    groups_.emplace(path, acl ? group_of_acl_.try_emplace(std::move(text), unused).first->second : unused);
  };
  on_.async_get_acl(std::move(path), window_.then<node_acl>(std::move(take)), window_.wait());
}

// A failed transaction costs the servers a write. So the function tries one child for each group of parents.
result<void> delete_permission_check::finish(const scanned_tree& tree, bool skips_holders) {
  read_acls();
  if (auto read = window_.finish(); !read) return read;
  std::unordered_set<std::size_t> sampled;
  std::vector<std::string_view> samples;
  for (const auto& one : tree.znodes) {
    const auto group = groups_.find(parent_path(one.path));
    if (group == groups_.end() || (skips_holders && may_be_given_up(tree, one.path))) continue;
    if (sampled.insert(group->second).second) samples.emplace_back(one.path);
  }
  const auto outcomes =
      run_trials(on_, timeout_, samples.size(), [&samples](std::size_t i) { return deletion_trial(samples[i]); });
  if (!outcomes) return outcomes.error();
  for (const error& why : *outcomes) {
    if (is_denial(why)) return why;
  }
  return {};
}

}  // namespace zkr::cli
