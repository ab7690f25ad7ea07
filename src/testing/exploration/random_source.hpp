#pragma once

#include <algorithm>
#include <cstdint>
#include <random>

#include "zkrecipes/clock.hpp"

namespace zkr::testing {

/// A random generator that avoids the standard distributions, whose results depend on the standard library.
class random_source {
 public:
  explicit random_source(std::uint64_t seed) : engine_(seed) {}
  std::uint64_t below(std::uint64_t end) { return engine_() % end; }
  bool one_in(std::uint64_t n) { return below(n) == 0; }
  duration until(duration end) {
    return duration(static_cast<std::int64_t>(below(static_cast<std::uint64_t>(end.count()))));
  }
  /// A random duration below `end`, on a roughly logarithmic scale, so that short ones are as likely as long ones.
  duration of_any_size(duration end) { return until(std::max(duration(1), until(until(end) + duration(1)))); }

 private:
  std::mt19937_64 engine_;
};

}  // namespace zkr::testing
