#pragma once

#include <string_view>

#include "server/faults/fault_rules.hpp"

namespace zkr::backend {

/// Describes a request for the fault rules. The paths point into `frame`.
[[nodiscard]] fault_subject request_subject(std::string_view frame, std::int64_t session);

/// Describes a handshake for the fault rules.
[[nodiscard]] fault_subject handshake_subject(std::string_view frame);

}  // namespace zkr::backend
