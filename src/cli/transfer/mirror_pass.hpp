#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/bulk/znode_deleter.hpp"
#include "cli/transfer/copying.hpp"
#include "cli/transfer/live_tree.hpp"
#include "cli/transfer/location.hpp"

namespace zkr::cli {

/// Makes one tree equal to another, once. Ephemeral nodes of both are left alone, and what hangs on them.
class mirror_pass {
 public:
  mirror_pass(const tree_end& from, tree_end& to, helper_login& login, counter_policy counters, progress& shown)
      : from_(from), to_(to), login_(login), counters_(counters), shown_(shown) {}

  /// Finds out what differs.
  /// @param may_empty  the target may lose all of its nodes because the source has none.
  /// @par Errors       no_node: there is no source.
  result<void> compare(bool may_empty);
  /// Checks the target, decides about the counters and prints warnings; see `check_counters_and_tokens`.
  result<void> check();
  /// Takes the differences from a watcher instead of comparing.
  /// @param written  source znodes that are new or changed.
  /// @param removed  target znodes to delete.
  /// @param parents  source znodes whose counters may have risen.
  result<void> take(std::vector<tree_node> written, std::vector<std::string> removed, std::set<std::string> parents);

  /// A line for each difference: "+ /a" is to be created, "~ /b" set, "- /c" removed.
  [[nodiscard]] std::string lines() const;
  /// "would create 1 nodes, set 2, remove 3"
  [[nodiscard]] std::string intention() const;
  result<void> write(further_passes later);
  void warn_about_target() const { warn_about_types(*work_); }
  /// After `compare` and `write`; see `check_copied_source`.
  result<void> check_source();
  /// "created 1 nodes, set 2, removed 3", as of now.
  [[nodiscard]] std::string done() const;
  /// After a failure: how far the pass got and how to continue, or "" if it had not begun to write.
  [[nodiscard]] std::string to_go_on() const;

 private:
  result<void> open(std::vector<tree_node> nodes);
  result<void> raise_parent_counters();

  const tree_end& from_;
  tree_end& to_;
  helper_login& login_;
  counter_policy counters_;
  progress& shown_;
  std::optional<live_tree> tree_;
  std::optional<importer> work_;
  std::vector<std::string> surplus_;
  std::set<std::string> parents_;
  bool has_written_ = false;
  std::size_t removed_ = 0;
  std::size_t unknown_removals_ = 0;
};

}  // namespace zkr::cli
