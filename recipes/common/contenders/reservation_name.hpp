#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/clock.hpp"

// The names of a reservation's znode, and of the placeholder znodes (pads) that a call of reserve() has while it waits. Each
// is a contender's name with a label after the UUID. These names must never change. See recipes/mutex/PROTOCOL.md.
namespace zkr::recipes {

/// The parsed label `for-<key>-<token>-<seconds or never>-`.
struct reservation_name {
  std::string key;
  std::int64_t token = 0;
  std::optional<std::chrono::seconds> idle_limit = std::nullopt;

  /// Returns nothing for any other name.
  [[nodiscard]] static std::optional<reservation_name> parse(std::string_view name);
  [[nodiscard]] std::string label() const;
};

/// An idle limit above this value is treated as no limit.
inline constexpr std::chrono::seconds longest_idle_limit = std::chrono::hours(24 * 365 * 100);
inline constexpr int pads_per_reservation = 2;

/// Returns the key that stands for an ID in znode names. The ID may have any length and any characters.
[[nodiscard]] std::string reservation_key(std::string_view id);
/// @param number  From 1 to pads_per_reservation.
[[nodiscard]] std::string pad_label(int number);
/// Inserts a label after the UUID in a contender's path. The path may still lack its sequence number.
[[nodiscard]] std::string with_label(std::string_view contender, std::string_view label);

[[nodiscard]] bool is_reservation(std::string_view path);
[[nodiscard]] bool is_pad(std::string_view path);

}  // namespace zkr::recipes
