#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "zkrecipes/errc.hpp"
#include "zkrecipes/stat.hpp"

namespace zkr::detail {

/// A request that the client sends to check or clean up the ephemeral znodes of its session.
struct ephemeral_query {
  enum class kind : std::uint8_t { write_barrier, ephemerals, children, exists, remove };
  kind what = kind::write_barrier;
  std::string path;
  std::int32_t version = any_version;  ///< For `remove`.
};

struct ephemeral_answer {
  errc code = errc::ok;
  bool is_ours = false;                 ///< For `exists`: whether this session owns the znode.
  stat_t stat = {};                     ///< For `exists`.
  std::vector<std::string> names = {};  ///< For `children` and `ephemerals`.
};

}  // namespace zkr::detail
