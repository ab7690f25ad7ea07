#pragma once

#include "zkrecipes/errc.hpp"

namespace zkr::detail {

/// Returns true if another attempt may succeed in the same session. This is the only list of such errors, and
/// recipes::classify() uses it too. The failed attempt may have been applied, so the request must be safe to repeat.
[[nodiscard]] bool is_temporary(errc code) noexcept;

}  // namespace zkr::detail
