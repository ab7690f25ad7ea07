#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/error.hpp"

namespace zkr::recipes {

/// Reports the children of a recipe's directory that do not belong to the recipe. Each name is reported once, unless it
/// disappears and comes back.
class name_reports {
 public:
  /// Returns an error for each name that has not been reported yet.
  ///
  /// @param names All unexpected names that exist now, sorted.
  /// @param recipe The recipe's name for the errors. It must be a string literal.
  /// @param directory The parent of those znodes.
  /// @param meaning The text of each error.
  [[nodiscard]] std::vector<error> news(std::vector<std::string> names, std::string_view recipe,
                                        const std::string& directory, std::string_view meaning);

 private:
  std::vector<std::string> reported_;
};

}  // namespace zkr::recipes
