#pragma once

#include "zkrecipes/errc.hpp"

namespace zkr::detail {

/// Whether a fence has settled things by this answer: a majority has agreed to it, be it a refusal.
[[nodiscard]] inline bool settles(errc answer) noexcept {
  return answer == errc::ok || answer == errc::no_node || answer == errc::no_auth;
}

}  // namespace zkr::detail
