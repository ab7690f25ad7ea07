#pragma once

#include "zkrecipes/errc.hpp"

namespace zkr::detail {

/// Whether this reply shows that a quorum has committed the write barrier, even as a failure.
[[nodiscard]] inline bool is_barrier_committed(errc answer) noexcept {
  return answer == errc::ok || answer == errc::no_node || answer == errc::no_auth;
}

}  // namespace zkr::detail
