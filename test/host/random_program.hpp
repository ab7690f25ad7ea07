#pragma once

#include <cstdint>
#include <functional>

#include "host/handler_rule.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::testing::random_programs {

inline constexpr bool is_sanitized = ZKR_TEST_SANITIZED != 0;

/// Runs the program that `seed` describes, and returns when the library has freed all its clients and handlers. The seed
/// fixes the random numbers but not the timing of threads, so a failure may need several runs to recur.
///
/// The clients have no practical limit on closing. If a thread waits for something that it must not wait for, the program
/// therefore hangs, however fast or slow the machine is.
///
/// @param use_bystander  makes requests with a client of the default runtime that is connected to another server.
void run_program(std::uint64_t seed, server& zookeeper, const std::function<void()>& use_bystander, journal& log);

}  // namespace zkr::testing::random_programs
