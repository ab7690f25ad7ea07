#include "cli/bulk/request_window.hpp"

#include "client/core/access.hpp"

namespace zkr::cli {

std::uint64_t request_window::reply_pieces() const {
  const auto& core = recipe_access::core(on_);
  return core ? core->reply_pieces.load() : 0;
}

}  // namespace zkr::cli
