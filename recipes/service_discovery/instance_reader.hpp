#pragma once

#include <string>
#include <string_view>

#include "recipes/common/cache/member_reader.hpp"
#include "zkrecipes/recipes/service_provider.hpp"

namespace zkr::recipes {

inline constexpr std::string_view service_recipe = "service_discovery";

/// A node's instance, or why it is none: the error names the path.
[[nodiscard]] result<discovered_instance> instance_of(const std::string& directory, const member& node);

/// Makes instances of a service's nodes.
class instance_reader : public member_reader<discovered_instance> {
 public:
  instance_reader(operations client, std::string directory);
};

}  // namespace zkr::recipes
