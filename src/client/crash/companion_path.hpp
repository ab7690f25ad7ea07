#pragma once

#include <string>

#include "zkrecipes/result.hpp"

namespace zkr::detail {

/// Returns the path of the program `zkr-companion`. client_options::close_on_crash lists the places that are searched.
/// @par Errors  unsupported: it was not found.
[[nodiscard]] result<std::string> find_companion();

}  // namespace zkr::detail
