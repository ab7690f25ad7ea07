#pragma once

/// @file
/// The function of a `run` loop, and what it returns.

#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "zkrecipes/result.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr {

/// How a piece of work has ended. See mutex::run(), work_queue::run(), scheduled_job::run() and partition_group::run().
enum class work_outcome : std::uint8_t {
  done,     ///< The work is complete, even if the loop was stopped meanwhile.
  stopped,  ///< The work has ended early, because the loop was stopped or the grant was at risk.
  failed,   ///< The work has failed. Throwing an exception means the same, and also gives a reason.
};

/// The function of a `run` loop: a move-only wrapper for a callable that takes a `Grant&`, and returns a work_outcome or a
/// `result<work_outcome>`. The loop treats a returned error like an exception, but passes it to
/// observer::on_background_error(). mutex::run() and scheduled_job::run_due() report neither, and return the message instead.
///
/// Any other callable is a compiler error, because the loop could not tell finished work from work that has failed or was
/// cut short.
template <typename Grant>
class work_function : public unique_function<result<work_outcome>(Grant&)> {
  using wrapper = unique_function<result<work_outcome>(Grant&)>;

 public:
  /// Creates an empty wrapper.
  work_function() noexcept = default;
  /// Creates an empty wrapper.
  work_function(std::nullptr_t) noexcept {}
  /// Wraps a callable.
  template <typename F>
  requires(!std::is_same_v<std::decay_t<F>, work_function> && std::is_invocable_v<std::decay_t<F>&, Grant&>)
      work_function(F&& work)
      : wrapper(checked(std::forward<F>(work))) {}

 private:
  template <typename F>
  static wrapper checked([[maybe_unused]] F&& work) {
    constexpr bool tells_outcome = std::is_invocable_r_v<result<work_outcome>, std::decay_t<F>&, Grant&>;
    static_assert(tells_outcome,
                  "zkrecipes: the function of run() must return a zkr::work_outcome or a result<work_outcome>; end it "
                  "with `return zkr::work_outcome::done;`, and return `stopped` or `failed` where it ends early");
    if constexpr (tells_outcome) {
      return std::forward<F>(work);
    } else {
      return nullptr;
    }
  }
};

}  // namespace zkr
