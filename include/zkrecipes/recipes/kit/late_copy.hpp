#pragma once

/// @file
/// The rules that stop the late copy of a recipe's write.
///
/// This header is part of the recipe kit, which is for advanced use. You need it only to write a custom recipe (see
/// docs/recipes/own_recipe.md).

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "zkrecipes/transaction.hpp"

namespace zkr::recipes {

/// Says what happens to a write whose reply was lost, for settled_machine::send_write().
///
/// Such a write may be waiting in a stalled server, which can pass it on after the write's retry and after any later
/// write. This *late copy* is stopped only when one of its conditions can never be true again. A version is such a
/// condition only while its znode is not deleted and created again; a tree_guard or a unique name rules that out.
class late_copy {
 public:
  /// The write expects this `version` of the znode `path`. After a lost reply, the machine raises the version, as
  /// settled_machine::raise_version() does with these arguments. The client needs the READ and WRITE permissions on
  /// that znode; without them, nothing stops the copy of a write that only checks the version.
  [[nodiscard]] static late_copy raise_version(std::string path, std::int32_t version, transaction guard = {}) {
    return late_copy(rule::raise_version, std::move(path), version, std::move(guard));
  }
  /// The write creates the ephemeral znode `path`, whose name is unique, and the next attempt will use another name.
  /// After a lost reply, the machine discards that znode.
  [[nodiscard]] static late_copy use_new_name(std::string path) {
    return late_copy(rule::use_new_name, std::move(path));
  }
  /// The write checks a znode that is deleted when the machine ends. After a lost reply, the machine fails with
  /// `connection_loss` and outcome::unknown, and `in_doubt` is not called.
  [[nodiscard]] static late_copy end_machine() { return late_copy(rule::end_machine); }
  /// The retry makes a condition of the write false for ever, for example because it deletes a znode with a unique
  /// name.
  [[nodiscard]] static late_copy stopped_by_retry() { return late_copy(rule::none); }
  /// Nothing stops the copy. The argument tells the reader of the code what the copy can do, and why that is
  /// acceptable.
  [[nodiscard]] static late_copy accepted(std::string_view /*reason*/) { return late_copy(rule::none); }

 private:
  friend class settled_machine;
  enum class rule : std::uint8_t { raise_version, use_new_name, end_machine, none };

  explicit late_copy(rule kind, std::string path = {}, std::int32_t version = 0, transaction guard = {})
      : rule_(kind), path_(std::move(path)), version_(version), guard_(std::move(guard)) {}

  rule rule_;
  std::string path_;
  std::int32_t version_;
  transaction guard_;
};

}  // namespace zkr::recipes
