#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/clock.hpp"

namespace zkr::testing {

struct host_addresses {
  std::vector<std::string> addresses;  ///< Numeric addresses of all families.
  std::string problem = {};            ///< Why `addresses` is empty.
};

/// Resolves a host name on a thread of its own. A lookup cannot be cancelled, so that thread can outlive this object.
class host_lookup {
 public:
  explicit host_lookup(const std::string& host);

  /// Returns the result if the lookup has finished.
  [[nodiscard]] std::optional<host_addresses> peek() const;
  /// Waits for the result. A lookup that has not finished by `until` counts as failed.
  [[nodiscard]] host_addresses get(time_point until) const;

 private:
  struct shared;
  std::shared_ptr<shared> state_;
};

}  // namespace zkr::testing
