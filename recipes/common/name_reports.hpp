#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/error.hpp"

namespace zkr::recipes {

/// The part of a machine that tells the observer of names in its directory that are none of the recipe's: each name once,
/// for as long as it stays.
class name_reports {
 public:
  /// @param names      all that stand there now, sorted.
  /// @param recipe     for the errors; a literal.
  /// @param directory  where the names stand.
  /// @param meaning    what such a name is to the recipe.
  /// @return           what is to be reported.
  [[nodiscard]] std::vector<error> news(std::vector<std::string> names, std::string_view recipe,
                                        const std::string& directory, std::string_view meaning);

 private:
  std::vector<std::string> reported_;
};

}  // namespace zkr::recipes
