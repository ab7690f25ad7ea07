#pragma once

#include <string>

#include "zkrecipes/recipes/service_instance.hpp"

namespace zkr::recipes {

/// Fills in the ID, the address and the registration time that an instance's JSON document lacks, from the instance as it
/// was registered. Returns any other data unchanged.
[[nodiscard]] std::string with_defaults(std::string data, const service_instance& registered);

}  // namespace zkr::recipes
