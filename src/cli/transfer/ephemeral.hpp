#pragma once

#include <string_view>

#include "recipes/common/queue/reservation_name.hpp"
#include "zkrecipes/stat.hpp"

namespace zkr::cli {

/// Whether the commands that copy treat a znode as ephemeral. The copy of a reservation would lock the copy of its lock.
[[nodiscard]] inline bool counts_as_ephemeral(std::string_view path, const stat_t& stat) {
  return stat.ephemeral_owner != 0 || recipes::is_in_reservation(path);
}

}  // namespace zkr::cli
