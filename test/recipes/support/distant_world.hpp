#pragma once

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing {

inline std::uint64_t load_seeds() {
  const char* const given = std::getenv("ZKR_TEST_LOAD_SEEDS");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : 4;
}

/// A simulation whose seed chooses a round trip of up to 200 ms, and a server with or without recursive watches.
struct distant_world : simulation {
  explicit distant_world(std::uint64_t seed)
      : simulation(
            {.seed = seed,
             .tick_time = std::chrono::seconds(2),
             .least_latency = round_trip_of(seed) * 2 / 5,
             .most_latency = round_trip_of(seed) / 2,
             .compatibility = seed % 3 == 2 ? server_compatibility::apache_3_5 : server_compatibility::apache_3_9}),
        round_trip(round_trip_of(seed)) {}

  static duration round_trip_of(std::uint64_t seed) { return std::chrono::milliseconds(200 - seed * 61 % 191); }

  const duration round_trip;
};

}  // namespace zkr::testing
