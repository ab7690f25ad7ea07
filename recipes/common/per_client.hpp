#pragma once

#include <memory>

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes {

/// The T that all machines of one client share, whichever objects they belong to. It lives as long as the client, so it
/// must not own a handle of that client.
template <typename T>
[[nodiscard]] std::shared_ptr<T> per_client(const operations& client) {
  static char key = 0;
  const auto make = []() -> std::shared_ptr<void> { return std::make_shared<T>(); };
  return std::static_pointer_cast<T>(zkr::detail::client_object(client, &key, make));
}

}  // namespace zkr::recipes
