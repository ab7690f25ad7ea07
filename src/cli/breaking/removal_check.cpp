#include "cli/breaking/removal_check.hpp"

#include <algorithm>
#include <unordered_set>

#include "cli/common/acl_text.hpp"
#include "core/batch.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Tries to delete each znode in a transaction that always fails, and passes the index and the error to `judge`. A server checks
/// the permission before it looks at the children. The deletion itself reports other errors, such as a lost connection.
template <typename Judge>
result<void> try_deletions(operations& on, const std::vector<std::string_view>& paths, Judge judge) {
  request_window window;
  for (std::size_t i = 0; i < paths.size() && window.admit(); ++i) {
    const auto take = [&window, &judge, i](const result<std::vector<transaction_result>>& tried) {
      if (tried) return;
      if (const result<void> judged = judge(i, tried.error()); !judged) window.fail(judged.error());
    };
    transaction trial;
    trial.remove(std::string(paths[i])).check(std::string(paths[i]));
    on.async_commit(std::move(trial), window.then<std::vector<transaction_result>>(take), {.timeout = duration::max()});
  }
  return window.finish();
}

bool lets_anyone_delete(const acl_entry& entry) {
  return entry.scheme == "world" && (entry.perms & perms::remove) != 0;
}

}  // namespace

result<void> check_hidden_children(operations on, const scanned_tree& tree) {
  std::vector<std::string_view> paths;
  paths.reserve(tree.denied.size());
  for (const auto& one : tree.denied) paths.emplace_back(one.path());
  return try_deletions(on, paths, [&tree](std::size_t which, const error& why) {
    return why.code() == errc::not_empty ? result<void>(tree.denied[which]) : result<void>();
  });
}

void delete_permission_check::add_parent(std::string path) {
  constexpr std::size_t sent_together = 64;
  unread_.push_back(std::move(path));
  if (unread_.size() >= sent_together) read_acls();
}

void delete_permission_check::read_acls() {
  detail::batch requests;  // They share their system calls.
  for (auto& path : unread_) read_acl(std::move(path));
  unread_.clear();
}

void delete_permission_check::read_acl(std::string path) {
  if (!window_.admit()) return;
  auto take = [this, path](const result<acl_list>& acl) {
    if (!acl && code_of(acl) != errc::no_auth) {
      if (code_of(acl) != errc::no_node) window_.fail(acl.error());
      return;
    }
    if (acl && std::any_of(acl->begin(), acl->end(), lets_anyone_delete)) return;
    std::string text;
    for (const auto& entry : acl.value_or(acl_list())) text += acl_text(entry) + ' ';
    const std::size_t unused = groups_.size();
    groups_.emplace(path, acl ? group_of_acl_.try_emplace(std::move(text), unused).first->second : unused);
  };
  on_.async_get_acl(std::move(path), window_.then<acl_list>(std::move(take)), {.timeout = duration::max()});
}

// A failed transaction costs the servers a write. So the function tries one child for each group of parents.
result<void> delete_permission_check::finish(const scanned_tree& tree) {
  read_acls();
  if (auto read = window_.finish(); !read) return read;
  std::unordered_set<std::size_t> sampled;
  std::vector<std::string_view> samples;
  for (const auto& one : tree.znodes) {
    const auto group = groups_.find(parent_path(one.path));
    if (group == groups_.end() || tree.ephemerals.contains(one.path)) continue;
    if (sampled.insert(group->second).second) samples.emplace_back(one.path);
  }
  return try_deletions(on_, samples, [](std::size_t /*which*/, const error& why) {
    return why.code() == errc::no_auth && why.failed_operation() == 0U ? result<void>(why) : result<void>();
  });
}

}  // namespace zkr::cli
