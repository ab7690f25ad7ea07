#pragma once

#include <concepts>
#include <iosfwd>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "zkrecipes/error.hpp"

namespace zkr {

namespace detail {

/// GoogleTest's AssertionResult, which this header cannot name.
template <typename T>
concept assertion_result = std::is_class_v<T> && requires(const T& one) {
  { one.failure_message() } -> std::convertible_to<const char*>;
};
void print(std::ostream& to, const error* problem);
/// End the program: a result was asked for what it does not have.
[[noreturn]] void no_value(const error& why) noexcept;
[[noreturn]] void no_error() noexcept;

/// What `f` gives, as a result of type `Next`; it may give nothing.
template <typename Next, typename F, typename... Arguments>
Next invoke_as(F&& f, Arguments&&... arguments) {
  if constexpr (std::is_void_v<typename Next::value_type>) {
    std::forward<F>(f)(std::forward<Arguments>(arguments)...);
    return {};
  } else {
    return std::forward<F>(f)(std::forward<Arguments>(arguments)...);
  }
}

}  // namespace detail

/// A value, or the reason why there is none. `std::expected<T, zkr::error>` in all but one thing: what is taken out of a
/// temporary is a value of its own, not a reference into it, so that `for (auto& m : group.members().value())` is sound.
/// (`->` gives a pointer, which is good for its own expression: `client.exists("/a")->version`.)
template <typename T>
class [[nodiscard]] result {
 public:
  using value_type = T;
  using error_type = zkr::error;

  result(T value) : state_(std::in_place_index<0>, std::move(value)) {}
  result(zkr::error why) : state_(std::in_place_index<1>, std::move(why)) {}
  template <typename U>
  requires(std::is_constructible_v<T, U&&> && !std::is_same_v<std::remove_cvref_t<U>, result> &&
           !std::is_same_v<std::remove_cvref_t<U>, T> && !std::is_same_v<std::remove_cvref_t<U>, zkr::error>)
      result(U&& value)
      : state_(std::in_place_index<0>, std::forward<U>(value)) {}

  [[nodiscard]] bool has_value() const noexcept { return state_.index() == 0; }
  explicit operator bool() const noexcept { return has_value(); }
  /// So that EXPECT_TRUE(result) prints why there is no value.
  template <detail::assertion_result Verdict>
  operator Verdict() const {
    return has_value() ? Verdict(true) : Verdict(false) << error().message();
  }
  friend void PrintTo(const result& one, std::ostream* to) { detail::print(*to, one ? nullptr : &one.error()); }

  /// The value; throws the exception that stands for the error where there is none.
  T& value() & { return check(), *std::get_if<0>(&state_); }
  const T& value() const& { return check(), *std::get_if<0>(&state_); }
  T value() && { return check(), std::move(*std::get_if<0>(&state_)); }
  T value() const&& requires(std::is_copy_constructible_v<T>) { return check(), *std::get_if<0>(&state_); }

  /// The value. Where there is none the program prints the error and aborts, in every build.
  [[nodiscard]] T& operator*() & noexcept { return *value_in(state_); }
  [[nodiscard]] const T& operator*() const& noexcept { return *value_in(state_); }
  [[nodiscard]] T operator*() && noexcept { return std::move(*value_in(state_)); }
  [[nodiscard]] T operator*() const&& requires(std::is_copy_constructible_v<T>) { return *value_in(state_); }
  [[nodiscard]] T* operator->() noexcept { return value_in(state_); }
  [[nodiscard]] const T* operator->() const noexcept { return value_in(state_); }

  /// The error. Where there is a value the program aborts.
  [[nodiscard]] const zkr::error& error() const& noexcept { return *error_in(state_); }
  [[nodiscard]] zkr::error& error() & noexcept { return *error_in(state_); }
  [[nodiscard]] zkr::error error() && noexcept { return std::move(*error_in(state_)); }
  [[nodiscard]] zkr::error error() const&& { return *error_in(state_); }

  template <typename U>
  [[nodiscard]] T value_or(U&& fallback) const& {
    return has_value() ? **this : static_cast<T>(std::forward<U>(fallback));
  }
  template <typename U>
  [[nodiscard]] T value_or(U&& fallback) && {
    return has_value() ? *std::move(*this) : static_cast<T>(std::forward<U>(fallback));
  }
  /// `f(value)` as a result, or this error.
  template <typename F>
  [[nodiscard]] auto transform(F&& f) const& {
    using next = result<std::invoke_result_t<F, const T&>>;
    return has_value() ? detail::invoke_as<next>(std::forward<F>(f), **this) : next(error());
  }
  template <typename F>
  [[nodiscard]] auto transform(F&& f) && {
    using next = result<std::invoke_result_t<F, T>>;
    return has_value() ? detail::invoke_as<next>(std::forward<F>(f), *std::move(*this))
                       : next(std::move(*this).error());
  }
  /// `f(value)`, which is a result itself, or this error.
  template <typename F>
  [[nodiscard]] auto and_then(F&& f) const& -> std::invoke_result_t<F, const T&> {
    if (!has_value()) return error();
    return std::forward<F>(f)(**this);
  }
  template <typename F>
  [[nodiscard]] auto and_then(F&& f) && -> std::invoke_result_t<F, T> {
    if (!has_value()) return std::move(*this).error();
    return std::forward<F>(f)(*std::move(*this));
  }
  /// This value, or `f(error)`, which is a result of the same type.
  template <typename F>
  [[nodiscard]] result or_else(F&& f) && {
    if (has_value()) return std::move(*this);
    return std::forward<F>(f)(std::move(*this).error());
  }
  /// This value, or `f(error)`, which is an error.
  template <typename F>
  [[nodiscard]] result transform_error(F&& f) && {
    if (has_value()) return std::move(*this);
    return zkr::error(std::forward<F>(f)(std::move(*this).error()));
  }

 private:
  void check() const {
    if (!has_value()) detail::raise(error());
  }
  static auto* value_in(auto& state) noexcept {
    if (state.index() != 0) detail::no_value(*error_in(state));
    return std::get_if<0>(&state);
  }
  static auto* error_in(auto& state) noexcept {
    if (state.index() != 1) detail::no_error();
    return std::get_if<1>(&state);
  }
  std::variant<T, zkr::error> state_;
};

template <>
class [[nodiscard]] result<void> {
 public:
  using value_type = void;
  using error_type = zkr::error;

  result() = default;
  result(zkr::error why) : error_(std::move(why)) {}

  [[nodiscard]] bool has_value() const noexcept { return !error_.has_value(); }
  explicit operator bool() const noexcept { return has_value(); }
  template <detail::assertion_result Verdict>
  operator Verdict() const {
    return has_value() ? Verdict(true) : Verdict(false) << error().message();
  }
  friend void PrintTo(const result& one, std::ostream* to) { detail::print(*to, one ? nullptr : &one.error()); }
  void value() const {
    if (error_) detail::raise(*error_);
  }
  [[nodiscard]] const zkr::error& error() const& noexcept { return expect_error(), *error_; }
  [[nodiscard]] zkr::error& error() & noexcept { return expect_error(), *error_; }
  [[nodiscard]] zkr::error error() && noexcept { return expect_error(), *std::move(error_); }
  [[nodiscard]] zkr::error error() const&& { return expect_error(), *error_; }

  template <typename F>
  [[nodiscard]] auto transform(F&& f) const {
    using next = result<std::invoke_result_t<F>>;
    return has_value() ? detail::invoke_as<next>(std::forward<F>(f)) : next(error());
  }
  template <typename F>
  [[nodiscard]] auto and_then(F&& f) const -> std::invoke_result_t<F> {
    if (!has_value()) return error();
    return std::forward<F>(f)();
  }
  template <typename F>
  [[nodiscard]] result or_else(F&& f) && {
    if (has_value()) return {};
    return std::forward<F>(f)(std::move(*this).error());
  }
  template <typename F>
  [[nodiscard]] result transform_error(F&& f) && {
    if (has_value()) return {};
    return zkr::error(std::forward<F>(f)(std::move(*this).error()));
  }

 private:
  void expect_error() const noexcept {
    if (!error_) detail::no_error();
  }
  std::optional<zkr::error> error_;
};

}  // namespace zkr
