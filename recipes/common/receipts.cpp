#include "recipes/common/receipts.hpp"

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes {

receipts::~receipts() {
  const auto now = client_.session();
  // The server deletes the receipts, which are ephemeral, with their session.
  if (now.state == session_state::lost || now.state == session_state::closed) return;
  for (const auto& one : idle_) {
    // Late copy: It finds nothing to delete, because the name is unique.
    if (one.stat.ephemeral_owner == now.id && !one.stays) zkr::detail::remove_in_background(client_, one.path);
  }
}

std::optional<receipt> receipts::take(std::int64_t session_id) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(idle_, [session_id](const receipt& one) { return one.stat.ephemeral_owner != session_id; });
  if (idle_.empty()) return std::nullopt;
  auto one = std::move(idle_.back());
  idle_.pop_back();
  return one;
}

void receipts::put_back(receipt one) {
  const std::scoped_lock lock(mutex_);
  idle_.push_back(std::move(one));
}

}  // namespace zkr::recipes
