#pragma once

#include <string>

#include "recipes/common/cache/cache_hub.hpp"
#include "zkrecipes/recipes/partition_map.hpp"

namespace zkr::recipes::partitions {

/// Returns the settings of a tree cache for map_of(). The cache includes the plan only if it sets no watches.
[[nodiscard]] cache_settings group_cache(const std::string& root, cache_watch watch);
[[nodiscard]] partition_map map_of(const tree_snapshot& tree);

}  // namespace zkr::recipes::partitions
