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
///
/// send_write() compares the rule with the write. If they do not match, it sends nothing, and the call fails with `invalid_state`.
class late_copy {
 public:
  /// The write expects this `version` of the znode `path`. After a lost reply, the machine raises the version, as
  /// settled_machine::raise_version() does with these arguments. The client needs the READ and WRITE permissions on
  /// that znode; without them, nothing stops the copy of a write that only checks the version. If the write itself sets the
  /// znode, the next such write of any client stops the copy too.
  [[nodiscard]] static late_copy raise_version(std::string path, std::int32_t version, transaction guard = {}) {
    return late_copy(rule::raise_version, std::move(path), version, std::move(guard));
  }
  /// The write creates or deletes the znode `path`, whose name is never used a second time.
  ///
  /// - If the write creates the znode, the znode must be ephemeral, and the next attempt must use a new name. After a lost reply,
  ///   the machine discards the znode.
  /// - If the write deletes the znode, any attempt that succeeds stops the others.
  [[nodiscard]] static late_copy use_new_name(std::string path) {
    return late_copy(rule::use_new_name, std::move(path));
  }
  /// The base class does nothing to stop the copy. The argument tells the reader of the code what the copy can do, and why
  /// that is acceptable.
  [[nodiscard]] static late_copy accepted(std::string_view /*reason*/) { return late_copy(rule::none); }

 private:
  friend class settled_machine;
  enum class rule : std::uint8_t { raise_version, use_new_name, none };

  explicit late_copy(rule kind, std::string path = {}, std::int32_t version = 0, transaction guard = {})
      : rule_(kind), path_(std::move(path)), version_(version), guard_(std::move(guard)) {}

  rule rule_;
  std::string path_;
  std::int32_t version_;
  transaction guard_;
};

}  // namespace zkr::recipes
