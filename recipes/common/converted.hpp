#pragma once

#include <utility>

#include "zkrecipes/operations.hpp"

namespace zkr::recipes {

/// Returns a handler that calls `done` with `convert(value)`, or with the error if there is no value.
template <typename From, typename To, typename Convert>
[[nodiscard]] handler<From> converted(handler<To> done, Convert convert) {
  return [done = std::move(done), convert = std::move(convert)](result<From> outcome) mutable {
    if (!outcome) return done(std::move(outcome).error());
    done(convert(*std::move(outcome)));
  };
}

}  // namespace zkr::recipes
