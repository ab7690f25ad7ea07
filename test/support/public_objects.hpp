#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"

namespace zkr::testing {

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
  /// Like `make`, but moves the client itself into the constructor.
  std::function<used_object(client&& owned, int id)> make_owner;
};

[[nodiscard]] std::vector<object_kind> public_objects();

}  // namespace zkr::testing
