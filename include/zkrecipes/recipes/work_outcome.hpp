#pragma once

/// @file
/// The function of a `run` loop, and what it returns.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

#include "zkrecipes/unique_function.hpp"

namespace zkr {

/// How a piece of work has ended. See work_queue::run(), scheduled_job::run() and partition_group::run().
enum class work_outcome : std::uint8_t {
  done,     ///< The work is complete, even if the loop was stopped meanwhile.
  stopped,  ///< The work has ended early, because the loop was stopped or the grant was at risk.
  failed,   ///< The work has failed. Throwing an exception means the same, and also gives a reason.
};

/// The function of a `run` loop: a move-only wrapper for a callable that takes a `Grant&`, and returns a work_outcome or
/// nothing. `unique_function<void(claimed_task&)>` and `unique_function<void(job_run&)>` derive from it, so they keep the
/// outcome too.
template <typename Grant>
class work_function {
  using wrapper = unique_function<std::optional<work_outcome>(Grant&)>;

 public:
  /// A callable of up to this size is stored in the wrapper itself if moving it cannot throw.
  static constexpr std::size_t inline_bytes = wrapper::inline_bytes;

  /// Creates an empty wrapper.
  work_function() noexcept = default;
  /// Creates an empty wrapper.
  work_function(std::nullptr_t) noexcept {}

  /// Wraps a callable. A result that is neither a work_outcome nor an optional one is discarded.
  template <typename F>
  requires(!std::is_base_of_v<work_function, std::decay_t<F>> && std::is_invocable_v<std::decay_t<F>&, Grant&>)
      work_function(F&& work) {
    if constexpr (detail::empty_at_times<std::remove_cvref_t<F>>) {
      if (!static_cast<bool>(work)) return;
    }
    work_ = [work = std::forward<F>(work)](Grant& given) mutable -> std::optional<work_outcome> {
      using returned = std::decay_t<std::invoke_result_t<std::decay_t<F>&, Grant&>>;
      if constexpr (std::is_same_v<returned, work_outcome> || std::is_same_v<returned, std::optional<work_outcome>>) {
        return std::invoke(work, given);
      } else {
        (void)std::invoke(work, given);
        return std::nullopt;
      }
    };
  }

  /// Returns true if the wrapper is not empty.
  explicit operator bool() const noexcept { return static_cast<bool>(work_); }

  /// Calls the callable, if there is one, and returns its outcome, if it has one.
  [[nodiscard]] std::optional<work_outcome> call(Grant& given) { return work_ ? work_(given) : std::nullopt; }
  /// The same as call(), so that the outcome passes through `std::ref` and through another wrapper.
  std::optional<work_outcome> operator()(Grant& given) { return call(given); }

 private:
  wrapper work_;
};

/// @cond
class claimed_task;
class job_run;

// Programs take the address of `run` and spell out its type, so it can neither gain an overload nor change its parameter.
template <>
class unique_function<void(claimed_task&)> : public work_function<claimed_task> {
 public:
  using work_function::work_function;
  unique_function() noexcept = default;
  template <std::same_as<work_function> Base>
  unique_function(Base work) noexcept : work_function(std::move(work)) {}
  void operator()(claimed_task& given) { (void)call(given); }
};
template <>
class unique_function<void(job_run&)> : public work_function<job_run> {
 public:
  using work_function::work_function;
  unique_function() noexcept = default;
  template <std::same_as<work_function> Base>
  unique_function(Base work) noexcept : work_function(std::move(work)) {}
  void operator()(job_run& given) { (void)call(given); }
};
/// @endcond

}  // namespace zkr
