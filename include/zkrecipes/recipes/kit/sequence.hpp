#pragma once

/// @file
/// Parsing and ordering the names of sequential znodes.
///
/// This header is part of the recipe kit, which is for advanced use. You need it only to write a custom recipe (see
/// docs/recipes/own_recipe.md).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/language_check.hpp"

namespace zkr::recipes {

/// A sequential znode in a queue of contenders.
struct contender {
  std::string name;           ///< The name of the znode.
  std::int32_t sequence = 0;  ///< The sequence number at the end of the name.
};

/// Parses the signed 32-bit sequence number that follows the last occurrence of `marker` in a znode's name.
///
/// For example, `latch-0000000007` with the marker `latch-` gives 7, and `x--2147483648` with the marker `x-` gives the
/// lowest value. The result is unset if the rest of the name is not a number in ZooKeeper's format.
[[nodiscard]] std::optional<std::int32_t> parse_sequence(std::string_view name, std::string_view marker);
/// Returns true if sequence number `a` was assigned before `b`. It uses serial number arithmetic (RFC 1982), which is
/// correct across an overflow if fewer than 2^31 znodes were created in between.
[[nodiscard]] bool sequence_before(std::int32_t a, std::int32_t b) noexcept;

/// The children of a lock or election znode, as returned by sort_contenders().
struct contender_list {
  std::vector<contender> ordered;    ///< The names that have a marker and a sequence number, oldest first.
  std::vector<std::string> unknown;  ///< The names that could not be parsed.
};
/// Parses the names of children with parse_sequence(), trying each of the `markers`, and sorts them by sequence number.
[[nodiscard]] contender_list sort_contenders(const std::vector<std::string>& names,
                                             const std::vector<std::string>& markers);

/// Returns a name with Curator's protection prefix (`ProtectedUtils`): `_c_<uuid>-<name>`.
[[nodiscard]] std::string protected_name(std::string_view uuid, std::string_view name);

}  // namespace zkr::recipes
