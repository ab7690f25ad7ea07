#pragma once

#include "zkrecipes/result.hpp"

namespace zkr::testing {

/// ok, or the code of its error.
template <typename T>
[[nodiscard]] errc code_of(const result<T>& outcome) {
  return outcome.has_value() ? errc::ok : outcome.error().code();
}

}  // namespace zkr::testing
