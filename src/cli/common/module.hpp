#pragma once

#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// Loads a module, such as "zkr_http.so" or "zkr_tls.so", and returns one of its functions. Few commands need these
/// modules, and linking them would slow down the start of every command. The module is searched for next to the tool,
/// as in a build tree, and then in its installation directory. It is never unloaded.
/// @par Errors  unsupported: the module cannot be loaded. The detail gives the reason.
[[nodiscard]] result<void*> find_in_module(const char* module, const char* function);

}  // namespace zkr::cli
