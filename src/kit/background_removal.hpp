#pragma once

#include <string>

#include "zkrecipes/operations.hpp"

namespace zkr::detail {

/// Deletes an ephemeral znode of the handle's session in the background, and retries until the znode or the session is gone.
/// The name must be unique, because a late copy of the deletion would hit any later znode with that name. If the server
/// rejects the deletion, the observer is notified.
void remove_in_background(const operations& client, const std::string& path);

}  // namespace zkr::detail
