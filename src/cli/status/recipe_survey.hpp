#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cli/status/recipe_status.hpp"

namespace zkr::cli {

/// Every recipe in a subtree.
struct recipe_survey {
  std::vector<recipe_status> recipes = {};  ///< The worst first, and then by path.
  recipe_findings findings = {};            ///< Findings outside any recipe, such as unreadable znodes.
  std::size_t znodes = 0;                   ///< How many the search has visited.
  std::map<std::string, error> unread = {};
  std::map<std::string, std::size_t> ephemeral_children = {};  ///< Includes parents that are not a known recipe.
  bool is_cut_short = false;  ///< The connection has failed, so any recipe may be missing.

  /// Adds a problem unless `path` is a recipe with at least `least` members. If `path` is an ephemeral znode, it counts
  /// as one member.
  void expect(client& with, const std::string& path, std::size_t least);
  /// Whether everything could be read.
  [[nodiscard]] bool is_complete() const;
};

using znode_visitor = std::function<void(const std::string& path, const stat_t& stat)>;

/// Finds and reads the recipes at and below `root`, and changes nothing. It visits each znode, except for the tasks of queues
/// and the parts of partition groups. If a recipe's state may be transient, it waits a second and reads that recipe again.
/// @param visit  Is called for each znode that the search could read.
[[nodiscard]] recipe_survey survey_recipes(client& with, const std::string& root, const znode_visitor& visit = {});

}  // namespace zkr::cli
