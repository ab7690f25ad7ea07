#pragma once

/// @file
/// What the function of a `run` loop returns.

#include <concepts>
#include <cstdint>
#include <type_traits>

#include "zkrecipes/language_check.hpp"

namespace zkr {

/// How a piece of work has ended. See work_queue::run(), scheduled_job::run() and partition_group::run().
enum class work_outcome : std::uint8_t {
  done,     ///< The work is complete, even if the loop was stopped meanwhile.
  stopped,  ///< The work has ended early, because the loop was stopped or the grant was at risk.
  failed,   ///< The work has failed. Throwing an exception means the same, and also gives a reason.
};

namespace detail {
template <typename Work, typename Grant>
concept returns_outcome = std::same_as<std::invoke_result_t<Work&, Grant&>, work_outcome>;
}  // namespace detail

}  // namespace zkr
