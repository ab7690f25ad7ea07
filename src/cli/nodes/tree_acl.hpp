#pragma once

#include <string>

#include "cli/common/connection.hpp"
#include "zkrecipes/acl.hpp"

namespace zkr::cli {

/// Implements `zkr acl set --recursive`: sets the ACL of every znode that exists at or below `path`.
/// @return exit_status::ok only if all of them have the ACL. Otherwise standard error says which do not.
[[nodiscard]] int set_tree_acl(const connection_settings& settings, const std::string& path, const acl_list& acl);

}  // namespace zkr::cli
