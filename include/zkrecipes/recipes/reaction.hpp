#pragma once

#include <functional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "zkrecipes/expect.hpp"
#include "zkrecipes/recipes/machine.hpp"

// What a settled_machine is answered, and by which of its functions.
namespace zkr::recipes {

/// The answer to a request: a value, or a refusal. Never "ask again". A view, valid during the call that it is given to.
template <typename T>
class settled {
 public:
  explicit settled(const result<reply_value>& value) noexcept : value_(&value) {}

  explicit operator bool() const noexcept { return value_->has_value(); }
  /// Whether it was refused with this code.
  [[nodiscard]] bool is(errc code) const noexcept { return !*this && error().code() == code; }
  [[nodiscard]] const zkr::error& error() const noexcept { return value_->error(); }
  [[nodiscard]] const T* operator->() const noexcept { return &**this; }
  [[nodiscard]] const T& operator*() const noexcept {
    if constexpr (std::is_same_v<T, reply_value>) {
      return **value_;
    } else {
      ZKRECIPES_EXPECT(std::holds_alternative<T>(**value_));
      return *std::get_if<T>(&**value_);
    }
  }

 private:
  const result<reply_value>* value_;
};

/// The value of a removal and of a fence.
using no_data = std::monostate;
/// The value of a transaction.
using committed = std::vector<transaction_result>;

/// What a machine does when something has happened: one of its member functions, or a lambda, that takes a `Told` or no
/// argument. Empty: nothing.
template <typename Told = no_data>
class reaction {
 public:
  reaction() = default;
  template <typename Machine>
  reaction(void (Machine::*member)(Told))
      : call_([member](machine& of, const event& what) { (static_cast<Machine&>(of).*member)(told(what)); }) {}
  template <typename Machine>
  reaction(void (Machine::*member)())
      : call_([member](machine& of, const event&) { (static_cast<Machine&>(of).*member)(); }) {}
  template <typename F>
  requires std::is_invocable_v<F&, Told> reaction(F f)
      : call_([f = std::move(f)](machine&, const event& what) mutable { f(told(what)); }) {}
  template <typename F>
  requires std::is_invocable_v<F&> reaction(F f) : call_([f = std::move(f)](machine&, const event&) mutable { f(); }) {}

 private:
  friend class settled_machine;

  static Told told(const event& what) {
    if constexpr (std::is_same_v<Told, watch_event_type>) {
      return std::get<watch_fired>(what).type;
    } else {
      return Told(std::get<reply>(what).value);
    }
  }

  std::function<void(machine&, const event&)> call_;
};

/// Which value answers which operation; declarations only.
struct answer_types {
  static created of(const create_node&);
  static node of(const read_node&);
  static stat_t of(const check_exists&);
  static child_list of(const list_children&);
  static stat_t of(const set_data&);
  static no_data of(const remove_node&);
  static no_data of(const fence&);
  static committed of(const commit&);
  static reply_value of(const operation&);
};

/// The reaction to the answer to an `Operation`.
template <typename Operation>
using on_answer = reaction<settled<decltype(answer_types::of(std::declval<Operation>()))>>;

}  // namespace zkr::recipes
