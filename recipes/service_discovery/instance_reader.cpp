#include "recipes/service_discovery/instance_reader.hpp"

#include <utility>

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::recipes {

result<discovered_instance> instance_of(const std::string& directory, const member& node) {
  auto found = parse_service_instance(node.data);
  if (found) return discovered_instance{node.id, node.czxid, node.mzxid, *std::move(found)};
  return error(found.error().code(), service_recipe, join_path(directory, node.id), found.error().detail());
}

instance_reader::instance_reader(operations client, std::string directory)
    : member_reader(std::move(client), std::move(directory), instance_of) {}

}  // namespace zkr::recipes
