#pragma once

#include <cstddef>

// Which digits of a recipe's UUID carry information. These UUIDs are stored in the names of znodes, and other releases
// read them, so a field must not move.
//
//   xxxxxxxx-cccc-cccc-ffff-nnnnnnnnnnnn
//
// The digits `x` are always random, and so are `f` and `n` unless a recipe sets them. A recipe that shortens a UUID
// keeps one of its ends.
namespace zkr::detail::uuid_layout {

/// A range of characters in the text of a UUID.
struct field {
  std::size_t at = 0;
  std::size_t size = 0;

  [[nodiscard]] constexpr std::size_t end() const noexcept { return at + size; }
};

inline constexpr std::size_t length = 36;

/// The digits `c`, with their hyphens, are the same in all UUIDs of one client's recipes. The search for leftover znodes
/// (stray_search) recognizes the client's znodes by these digits, so a recipe must not change them.
inline constexpr field client_mark{8, 11};

/// The UUID's fourth group. In a random UUID, it starts with 8, 9, a or b, so a recipe can start it with `e` as a flag. In the
/// name of a write lock's znode, the flag means that the holder writes to the znode before a downgrade (lock_patterns.hpp). For
/// the configuration store and for lock reservations, the flag means that the field `number` holds a value.
inline constexpr field flags{19, 4};

/// The UUID's last group. The configuration store writes the generation there, in hexadecimal. A lock reservation
/// starts the group with digits of its key.
inline constexpr field number{24, 12};

static_assert(client_mark.end() <= flags.at && flags.end() <= number.at && number.end() == length);

}  // namespace zkr::detail::uuid_layout
