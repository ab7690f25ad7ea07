#pragma once

/// @file
/// The pointer that caches and configurations return.

#include <memory>
#include <type_traits>
#include <utility>

#include "zkrecipes/language_check.hpp"

namespace zkr {

namespace detail {
/// The members of a `T` as `->` on a temporary snapshot_ptr shows them. A specialization has a reference to each
/// member, and deprecates those through which a loop can reach a container.
template <typename T>
struct temporary_view {};

template <typename T>
concept has_temporary_view = requires(const T& whole) {
  temporary_view<T>::of(whole);
};
}  // namespace detail

/// A `std::shared_ptr` to an immutable snapshot, which warns about code that would read the snapshot after it is freed.
///
/// The pointer may be the snapshot's last owner as soon as a newer snapshot arrives. A range-based `for` loop does not
/// keep a temporary pointer alive, so store the pointer in a variable first:
///
/// ```
/// const auto now = store.snapshot();
/// for (const auto& [key, value] : *now->content) use(key, value);
/// ```
template <typename T>
class snapshot_ptr : public std::shared_ptr<const T> {
 public:
  using std::shared_ptr<const T>::shared_ptr;
  /// Creates a null pointer.
  snapshot_ptr() noexcept = default;
  /// Takes over a `std::shared_ptr`.
  snapshot_ptr(std::shared_ptr<const T> from) noexcept : std::shared_ptr<const T>(std::move(from)) {}

  /// Returns the snapshot.
  const T& operator*() const& noexcept { return *this->get(); }
  /// Returns a copy of a number or another scalar, so that a reference to it cannot dangle.
  T operator*() const&& noexcept requires std::is_scalar_v<T> { return *this->get(); }
  /// Returns the snapshot of a temporary pointer, with a warning.
  [[deprecated(
      "the snapshot can be freed while it is in use; keep the pointer in a variable first: "
      "`const auto now = x.snapshot();` or `const auto now = x.value();`")]] const T&
  operator*() const&& noexcept requires(!std::is_scalar_v<T>) {
    return *this->get();
  }

  /// Accesses a member of the snapshot.
  const T* operator->() const& noexcept { return this->get(); }
  /// Accesses a member through a temporary pointer. The compiler warns if the member is the snapshot's content.
  auto operator->() const&& noexcept requires detail::has_temporary_view<T> {
    return detail::temporary_view<T>::of(*this->get());
  }
  /// Accesses a member of an application's type through a temporary pointer, with a warning.
  [[deprecated(
      "the value can be freed while it is in use; keep the pointer in a variable first: "
      "`const auto now = x.value();`")]] const T*
  operator->() const&& noexcept requires(!detail::has_temporary_view<T>) {
    return this->get();
  }
};

}  // namespace zkr

/// Marks the members of a detail::temporary_view that are unsafe to use.
#define ZKRECIPES_KEEP_THE_SNAPSHOT                                                        \
  [[deprecated(                                                                            \
      "the snapshot can be freed while it is in use; keep it in a variable first: `const " \
      "auto now = x.snapshot();`")]]
