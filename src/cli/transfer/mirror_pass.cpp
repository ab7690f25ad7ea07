#include "cli/transfer/mirror_pass.hpp"

#include <fmt/format.h>

#include <unordered_set>

#include "cli/common/signals.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/transfer/open_znodes.hpp"
#include "cli/transfer/recipe_merges.hpp"
#include "cli/transfer/source_checks.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

bool is_ephemeral(const tree_node& one) { return counts_as_ephemeral(one.path, one.stat); }

/// All but what belongs to the servers themselves: quotas too, which count what is there.
result<std::vector<tree_node>> list_own(const tree_end& of, progress& shown) {
  auto nodes = list_whole_tree(of, shown);
  if (nodes && of.whole_path() == "/") {
    std::erase_if(*nodes, [](const tree_node& one) { return is_at_or_below(one.path, "/zookeeper"); });
  }
  return nodes;
}

/// What a tree has and another lacks; not what stands above ephemeral nodes.
std::vector<std::string> find_surplus(const std::vector<tree_node>& there, const node_source& wanted) {
  std::unordered_set<std::string_view> in_use;
  for (const tree_node& one : there) {
    if (!is_ephemeral(one)) continue;
    for (auto above = parent_path(one.path); !above.empty() && in_use.insert(above).second;) above = parent_path(above);
  }
  std::vector<std::string> surplus;
  auto next = wanted.entries().begin();
  for (const tree_node& one : there) {
    while (next != wanted.entries().end() && comes_before(next->path, one.path)) ++next;
    const bool is_wanted = next != wanted.entries().end() && next->path == one.path;
    if (!is_wanted && !is_ephemeral(one) && !in_use.contains(one.path)) surplus.push_back(one.path);
  }
  return surplus;
}

}  // namespace

result<void> mirror_pass::open(std::vector<tree_node> nodes) {
  auto tree = live_tree::open(from_.session, std::move(nodes), from_.path, to_.path, live_tree::kinds::lasting, shown_);
  if (!tree) return std::move(tree).error();
  tree_ = *std::move(tree);
  work_.emplace(to_, *tree_, "mirror", existing_nodes::replaced, login_, shown_);
  if (counters_ == counter_policy::skip) work_->skip_counters();
  return {};
}

result<void> mirror_pass::compare(bool may_empty) {
  auto nodes = list_own(from_, shown_);
  if (!nodes) return std::move(nodes).error();
  auto there = list_own(to_, shown_);
  if (!there && there.error().code() != errc::no_node) return std::move(there).error();
  if (!there) there = std::vector<tree_node>();
  if (auto opened = open(*std::move(nodes)); !opened) return opened;
  surplus_ = find_surplus(*there, *tree_);
  if (tree_->entries().size() <= 1 && !surplus_.empty() && !may_empty) {
    return error(errc::invalid_state, "mirror", from_.path,
                 fmt::format("SOURCE has no children to mirror, so {} znodes of TARGET would be deleted; use "
                             "--allow-empty if you intend that",
                             surplus_.size()));
  }
  if (auto looked = work_->look_at(*there); !looked) return looked;
  *there = std::vector<tree_node>();  // there may be many
  if (auto compared = work_->compare(); !compared) return compared;
  return check_open_znodes(*work_);
}

result<void> mirror_pass::check() {
  if (auto checked = work_->check_lock_parents(); !checked) return checked;
  if (auto checked = check_target_reliance(*work_, surplus_); !checked) return checked;
  return check_counters_and_tokens(*work_, counters_);
}

result<void> mirror_pass::take(std::vector<tree_node> written, std::vector<std::string> removed,
                               std::set<std::string> parents) {
  if (counters_ != counter_policy::skip) parents_ = std::move(parents);
  surplus_ = std::move(removed);
  if (auto opened = open(std::move(written)); !opened) return opened;
  if (auto looked = work_->look(); !looked) return looked;
  return check_open_znodes(*work_);
}

std::string mirror_pass::lines() const {
  std::string text = work_->plan().lines;
  for (const std::string& path : surplus_) text += fmt::format("- {}\n", path);
  return text;
}

std::string mirror_pass::intention() const {
  const auto plan = work_->plan();
  return fmt::format("would create {} nodes, set {}, remove {}", plan.created, plan.set, surplus_.size());
}

// A cache does not refresh the metadata of a znode whose children change, so the counters are read from the servers.
result<void> mirror_pass::raise_parent_counters() {
  std::vector<counter_goal> goals;
  for (const std::string& path : parents_) {
    const auto found = operations(from_.session).exists(path);
    if (!found && found.error().code() != errc::no_node) return found.error();
    if (found) goals.push_back({moved_path(path, from_.path, to_.path), next_sequence_number(*found)});
  }
  return raise_counters(to_.session, std::move(goals), shown_);
}

result<void> mirror_pass::write(further_passes later) {
  has_written_ = true;
  if (auto written = work_->write(later); !written) return written;
  if (auto raised = raise_parent_counters(); !raised) return raised;
  if (auto remains = tree_->check_top_remains("mirror"); !remains) return remains;
  shown_.begin("removed", surplus_.size());
  signal_source signals(activity::changing);
  znode_deleter deleter(to_.session, to_.settings.timeout, [&](std::size_t count) {
    shown_.add(count);
    return !signals.read();
  });
  const std::vector<std::string_view> paths(surplus_.rbegin(), surplus_.rend());
  deleter.send(paths);
  auto deleted = deleter.finish();
  removed_ = deleter.removed;
  unknown_removals_ = deleter.unknown;
  if (!deleted) return deleted;
  if (!deleter.first_left.empty())
    return error(errc::not_empty, "mirror", deleter.first_left,
                 "cannot delete the znode, because another client has created children under it");
  return {};
}

result<void> mirror_pass::check_source() { return check_copied_source(from_, *tree_, "mirror"); }

std::string mirror_pass::to_go_on() const {
  if (!has_written_) return {};
  return fmt::format("{}{}; {}", unknown_outcomes(work_->unknown_writes() + unknown_removals_), done(),
                     how_to_continue(*work_, ""));
}

std::string mirror_pass::done() const {
  if (unknown_removals_ > 0) return fmt::format("{}, removed at least {}", work_->done(), removed_);
  return fmt::format("{}{}", work_->done(), removed_ > 0 ? fmt::format(", removed {}", removed_) : "");
}

}  // namespace zkr::cli
