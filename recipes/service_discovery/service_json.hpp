#pragma once

#include <string>

#include "zkrecipes/recipes/service_instance.hpp"

namespace zkr::recipes {

/// If `data` is an instance's JSON document that lacks the ID, the address or the registration time, fills them in from
/// `registered`. Returns any other data unchanged.
[[nodiscard]] std::string with_defaults(std::string data, const service_instance& registered);

}  // namespace zkr::recipes
