#pragma once

#include <string_view>
#include <utility>

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes {

/// Offers one operation as a blocking call and as a call with a callback. The object holds references to the arguments, so
/// use it only in the expression that creates it.
template <typename Start>
struct bound_call {
  /// Starts the operation and waits for its result. In a callback it fails with `would_deadlock`.
  template <typename T>
  result<T> block(std::string_view name, const call_options& wait) && {
    return block_on<T>(client, name, [&](handler<T> done) { start(std::move(done), wait); });
  }

  /// Starts the operation. `done` runs on the client's executor.
  template <typename T>
  void async(handler<T> done, const call_options& wait) && {
    start(handler<T>(on_handlers(client, std::move(done))), wait);
  }

  const operations& client;
  Start start;
};

/// Binds the leading arguments of a function that is called as `start(client, args..., handler, call_options)`.
template <typename Start, typename... Args>
[[nodiscard]] auto bind_call(Start& start, const operations& client, Args&&... args) {
  auto bound = [&](auto done, const call_options& wait) {
    start(client, std::forward<Args>(args)..., std::move(done), wait);
  };
  return bound_call<decltype(bound)>{client, bound};
}

}  // namespace zkr::recipes
