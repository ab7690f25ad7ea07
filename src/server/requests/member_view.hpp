#pragma once

#include "server/requests/watches.hpp"
#include "server/state/database.hpp"

namespace zkr::backend {

/// The state that a connection reads, and the watches on that state.
struct member_view {
  const database& state;
  backend::watches& watched;
};

}  // namespace zkr::backend
