#pragma once

#include <vector>

#include "transport/resolver.hpp"
#include "transport/transport.hpp"

namespace zkr::transport {

/// Validates a transport's options, and returns the servers that they list.
///
/// @par Errors  invalid_argument: the session timeout or the host list; invalid_path: the chroot.
[[nodiscard]] result<std::vector<server_name>> check_options(const transport_options& options);

}  // namespace zkr::transport
