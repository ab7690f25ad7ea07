#pragma once

#include <string>
#include <string_view>

#include "recipes/common/cache/member_reader.hpp"
#include "zkrecipes/recipes/service_provider.hpp"

namespace zkr::recipes {

inline constexpr std::string_view service_recipe = "service_discovery";

/// Parses an instance's znode. An error names its path.
[[nodiscard]] result<discovered_instance> instance_of(const std::string& directory, const member& node);

class instance_reader : public member_reader<discovered_instance> {
 public:
  instance_reader(operations client, std::string directory);
};

}  // namespace zkr::recipes
