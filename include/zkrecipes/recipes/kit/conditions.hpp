#pragma once

/// @file
/// Conditions that keep a write from hitting a znode that has changed or has been replaced.
///
/// This header is part of the recipe kit, which is for advanced use. You need it only to write a custom recipe (see
/// docs/recipes/own_recipe.md).

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "zkrecipes/operations.hpp"
#include "zkrecipes/recipes/kit/events.hpp"

namespace zkr::recipes {

/// Adds a write that is applied only if the znode has exactly this version, and that never leaves the version at -1.
///
/// A znode's version reaches -1 after 2^32 - 1 writes, and transaction::set() takes that number for zkr::any_version.
/// This function adds two operations if `version` is -2 or -1, and otherwise one.
///
/// @return The index of the operation whose result has the znode's new metadata.
std::size_t set_at(transaction& writes, std::string path, std::string data, std::int32_t version);
/// Returns the version that a znode has after set_at() has added a write at `version` to a transaction.
[[nodiscard]] std::int32_t version_after(std::int32_t version) noexcept;
/// Adds a deletion that is applied only if the znode has exactly this version. If `version` is -1, the function adds two
/// operations, which also need the permission to write the znode.
void remove_at(transaction& writes, std::string path, std::int32_t version);

/// Returns a set_data that is applied only at exactly this version. If `version` is -1, it returns a commit instead.
[[nodiscard]] operation set_at(std::string path, std::string data, std::int32_t version);
/// Returns the znode's new metadata from the successful reply to the operation that set_at() has returned.
[[nodiscard]] stat_t stat_after_set(const reply_value& reply);
/// Returns a remove_node that is applied only at exactly this version. If `version` is -1, it returns a commit instead.
[[nodiscard]] operation remove_at(std::string path, std::int32_t version);

/// An ephemeral znode with a unique name, which shows that its directory has not been deleted since it was created.
///
/// ZooKeeper can make a write conditional only on a version, and a recreated znode goes through the same versions as its
/// predecessor. A machine therefore creates a guard before it creates or reads a znode with a fixed name, and checks the
/// guard in each transaction that changes or deletes that znode. Put the guard into the same tree. A guard that is a child
/// of a persistent znode also protects that znode against being replaced on its own, because only a znode without children
/// can be deleted. See docs/design/ownership.md.
class tree_guard {
 public:
  /// Names a guard `<directory>/_guard_<uuid>`. Use a new UUID for each guard.
  tree_guard(std::string_view directory, std::string_view uuid);

  /// Returns true if a child with this name is a guard.
  [[nodiscard]] static bool is_guard_name(std::string_view name) noexcept;
  /// Returns the guard's path. Delete the guard with settled_machine::discard().
  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  /// Returns the request that creates the guard. The ACL must allow this client to read it.
  [[nodiscard]] create_node creation(acl_list acl) const;
  /// Returns a transaction whose first operation checks that the guard exists.
  [[nodiscard]] transaction begin() const;
  /// Returns true if a transaction has failed with `why` because the guard is gone. The machine must then create a new guard,
  /// and read the znodes again before it writes them.
  [[nodiscard]] bool is_gone(const error& why) const noexcept;

 private:
  std::string path_;
};

}  // namespace zkr::recipes
