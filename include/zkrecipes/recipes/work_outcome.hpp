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

#include "zkrecipes/result.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr {

/// How a piece of work has ended. See work_queue::run(), scheduled_job::run() and partition_group::run().
enum class work_outcome : std::uint8_t {
  done,     ///< The work is complete, even if the loop was stopped meanwhile.
  stopped,  ///< The work has ended early, because the loop was stopped or the grant was at risk.
  failed,   ///< The work has failed. Throwing an exception means the same, and also gives a reason.
};

template <typename Grant>
class work_function;

/// @cond
#define ZKRECIPES_IGNORED_OUTCOME                                                                         \
  [[deprecated(                                                                                           \
      "the returned value is ignored, so failed work would count as done; return a zkr::work_outcome or " \
      "result<void>")]]

enum class job_outcome;

namespace detail {

struct work_access;

/// What the function of a `run` loop has returned, apart from its outcome.
struct work_return {
  bool is_result = false;    ///< It has returned a result, so it has said whether it has failed.
  std::optional<error> why;  ///< The error of that result.
};

/// Matches the types with which the function of a `run` loop can say how its work has ended.
template <typename T>
inline constexpr bool tells_outcome = std::is_void_v<T> || std::is_same_v<T, work_outcome> ||
                                      std::is_same_v<T, std::optional<work_outcome>> || std::is_same_v<T, job_outcome>;
template <typename T>
inline constexpr bool tells_outcome<result<T>> = true;

/// Matches the results whose value looks like an outcome. Their errors count, but their values cannot.
template <typename T>
inline constexpr bool wraps_status = false;
template <typename T>
inline constexpr bool wraps_status<result<T>> =
    std::is_same_v<T, bool> || std::is_same_v<T, int> || std::is_same_v<T, errc>;

template <typename F, typename Grant>
using returned_by_work = std::decay_t<std::invoke_result_t<std::decay_t<F>&, Grant&>>;

template <typename F, typename Grant>
concept plain_callable =
    !std::is_base_of_v<work_function<Grant>, std::decay_t<F>> && std::is_invocable_v<std::decay_t<F>&, Grant&>;
template <typename F, typename Grant>
concept clear_work =
    plain_callable<F, Grant> && tells_outcome<returned_by_work<F, Grant>> && !wraps_status<returned_by_work<F, Grant>>;
template <typename F, typename Grant>
concept unclear_work = plain_callable<F, Grant> && !clear_work<F, Grant>;

/// Matches `std::ref` of a stored function, whose call operator would drop the error.
template <typename F, typename Grant>
inline constexpr bool refers_to_work = false;
template <typename T, typename Grant>
inline constexpr bool refers_to_work<std::reference_wrapper<T>, Grant> = std::is_base_of_v<work_function<Grant>, T>;

/// Translates what such a function has returned.
template <typename T>
std::optional<work_outcome> to_work_outcome(const T& returned, work_return& rest) {
  if constexpr (!tells_outcome<T>) {
    return std::nullopt;
  } else if constexpr (std::is_same_v<T, job_outcome>) {
    return returned == T::succeeded ? work_outcome::done : work_outcome::failed;
  } else if constexpr (requires { returned.error(); }) {
    rest.is_result = true;
    if (!returned.has_value()) {
      rest.why = returned.error();
      return work_outcome::failed;
    }
    if constexpr (!std::is_void_v<typename T::value_type>) return detail::to_work_outcome(returned.value(), rest);
    return std::nullopt;
  } else {
    return returned;
  }
}

}  // namespace detail
/// @endcond

/// The function of a `run` loop: a move-only wrapper for a callable that takes a `Grant&`. The callable returns one of these:
/// - A work_outcome, an optional one, or nothing.
/// - A result. The loop treats its error like an exception, but passes it to observer::on_background_error(). A value that
///   is not an outcome itself means the same as returning nothing, so the compiler warns about `result<bool>` and
///   `result<int>`.
/// - A job_outcome. Every value except job_outcome::succeeded is a failure.
///
/// `unique_function<void(claimed_task&)>` and `unique_function<void(job_run&)>` derive from this class, so they keep the
/// outcome too. Their call operators return nothing. If the function of a loop calls one with its task or run, and returns
/// neither an outcome nor a result, the first failure or stop of such a call is the outcome.
template <typename Grant>
class work_function {
  using wrapper = unique_function<std::optional<work_outcome>(Grant&, detail::work_return&)>;

 public:
  /// A callable of up to this size is stored in the wrapper itself if moving it cannot throw.
  static constexpr std::size_t inline_bytes = wrapper::inline_bytes;

  /// Creates an empty wrapper.
  work_function() noexcept = default;
  /// Creates an empty wrapper.
  work_function(std::nullptr_t) noexcept {}

  /// Wraps a callable.
  template <detail::clear_work<Grant> F>
  work_function(F&& work) : work_(wrap(std::forward<F>(work))) {}
  /// Wraps a callable that returns another type, such as `bool`, `int` or `result<bool>`. The wrapper cannot know which of its values mean a
  /// failure, so it discards them, and the compiler warns.
  template <detail::unclear_work<Grant> F>
  ZKRECIPES_IGNORED_OUTCOME work_function(F&& work) : work_(wrap(std::forward<F>(work))) {}

  /// Returns true if the wrapper is not empty.
  explicit operator bool() const noexcept { return static_cast<bool>(work_); }

  /// Calls the callable, if there is one, and returns its outcome, if it has one.
  [[nodiscard]] std::optional<work_outcome> call(Grant& given) {
    detail::work_return rest;
    return work_ ? work_(given, rest) : std::nullopt;
  }
  /// The same as call(), so that the outcome passes through `std::ref` and through another wrapper.
  [[nodiscard]] std::optional<work_outcome> operator()(Grant& given) { return call(given); }

 private:
  friend struct detail::work_access;
  friend class unique_function<void(Grant&)>;

  template <typename F>
  static wrapper wrap(F&& work) {
    if constexpr (detail::empty_at_times<std::remove_cvref_t<F>>) {
      if (!static_cast<bool>(work)) return nullptr;
    }
    if constexpr (detail::check_storable<F>()) {
      return adapt(std::forward<F>(work));
    } else {
      return nullptr;
    }
  }

  template <typename F>
  static wrapper adapt(F&& work) {
    return [work = std::forward<F>(work)](
               Grant& given, [[maybe_unused]] detail::work_return& rest) mutable -> std::optional<work_outcome> {
      if constexpr (detail::refers_to_work<std::decay_t<F>, Grant>) {
        work_function& stored = work.get();
        return stored.work_ ? stored.work_(given, rest) : std::nullopt;
      } else if constexpr (std::is_void_v<detail::returned_by_work<F, Grant>>) {
        std::invoke(work, given);
        return std::nullopt;
      } else {
        return detail::to_work_outcome(std::invoke(work, given), rest);
      }
    };
  }

  wrapper work_;
};

/// @cond
class claimed_task;
class job_run;

// Programs take the address of `run` and spell out its type, so it can neither gain an overload nor change its parameter.
// The constructors are not inherited, because an inherited constructor gives no warning.
template <>
class unique_function<void(claimed_task&)> : public work_function<claimed_task> {
 public:
  unique_function() noexcept = default;
  unique_function(std::nullptr_t) noexcept {}
  template <detail::clear_work<claimed_task> F>
  unique_function(F&& work) : work_function(std::forward<F>(work)) {}
  template <detail::unclear_work<claimed_task> F>
  ZKRECIPES_IGNORED_OUTCOME unique_function(F&& work) {
    work_ = wrap(std::forward<F>(work));
  }
  template <std::same_as<work_function> Base>
  unique_function(Base work) noexcept : work_function(std::move(work)) {}
  void operator()(claimed_task& given);
};
template <>
class unique_function<void(job_run&)> : public work_function<job_run> {
 public:
  unique_function() noexcept = default;
  unique_function(std::nullptr_t) noexcept {}
  template <detail::clear_work<job_run> F>
  unique_function(F&& work) : work_function(std::forward<F>(work)) {}
  template <detail::unclear_work<job_run> F>
  ZKRECIPES_IGNORED_OUTCOME unique_function(F&& work) {
    work_ = wrap(std::forward<F>(work));
  }
  template <std::same_as<work_function> Base>
  unique_function(Base work) noexcept : work_function(std::move(work)) {}
  void operator()(job_run& given);
};
#undef ZKRECIPES_IGNORED_OUTCOME
/// @endcond

}  // namespace zkr
