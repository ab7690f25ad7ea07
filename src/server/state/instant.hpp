#pragma once

#include <cstdint>

#include "zkrecipes/clock.hpp"

namespace zkr::backend {

/// One moment on both clocks. The server core reads no clock, so its caller passes the time in.
struct instant {
  time_point now;            ///< For session timeouts.
  std::int64_t wall_ms = 0;  ///< Since 1970. For ctime, mtime and the age of TTL znodes.
};

}  // namespace zkr::backend
