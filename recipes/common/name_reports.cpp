#include "recipes/common/name_reports.hpp"

#include <algorithm>

#include "zkrecipes/path.hpp"

namespace zkr::recipes {

std::vector<error> name_reports::news(std::vector<std::string> names, std::string_view recipe,
                                      const std::string& directory, std::string_view meaning) {
  std::vector<error> all;
  for (const auto& name : names) {
    if (std::binary_search(reported_.begin(), reported_.end(), name)) continue;
    all.emplace_back(errc::data_inconsistency, recipe, join_path(directory, name), std::string(meaning));
  }
  reported_ = std::move(names);
  return all;
}

}  // namespace zkr::recipes
