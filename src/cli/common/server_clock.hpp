#pragma once

#include <cstdint>

#include "cli/common/connection.hpp"

namespace zkr::cli {

/// Returns the wall clock from which the servers take the timestamps of znodes, in milliseconds since 1970.
[[nodiscard]] result<std::int64_t> read_server_clock(connection_settings with);

}  // namespace zkr::cli
