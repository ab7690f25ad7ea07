#pragma once

#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "zkrecipes/client.hpp"

namespace zkr::testing {

/// While this is true, the thread assigns an empty object to each result of assignable() before it destroys that result.
inline thread_local bool ends_by_assignment = false;

template <typename T, typename MakeEmpty>
std::shared_ptr<T> assignable(T object, MakeEmpty make_empty) {
  return {new T(std::move(object)), [make_empty](T* one) {
            if (ends_by_assignment) *one = make_empty();
            delete one;
          }};
}

template <typename T>
std::shared_ptr<T> assignable(T object) {
  if constexpr (std::is_default_constructible_v<T>) {
    return assignable(std::move(object), [] { return T(); });
  } else {
    return std::make_shared<T>(std::move(object));
  }
}

/// A public object with its typical operation. The functions own the object.
struct used_object {
  /// Performs the operation with blocking calls, and gives up what it has acquired.
  std::function<result<void>(const call_options&)> block;
  /// Starts the operation. The handler receives what it has acquired.
  std::function<void(handler<std::shared_ptr<void>>)> start;
  /// Subscribes, if the object can be observed.
  std::function<std::shared_ptr<void>(std::function<void()>)> observe;
};

struct object_kind {
  std::string name;
  /// Objects of one kind use the same znodes. `id` tells them apart.
  std::function<used_object(const operations& client, int id)> make;
};

[[nodiscard]] std::vector<object_kind> public_objects();

}  // namespace zkr::testing
