#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/clock.hpp"

// The names of a reservation and of its pads. Each is a contender's name with a label after the UUID. Releases must
// agree on them, so they never change. See recipes/mutex/PROTOCOL.md.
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

/// A longer idle limit counts as none.
inline constexpr std::chrono::seconds longest_idle_limit = std::chrono::hours(24 * 365 * 100);
inline constexpr int pads_per_reservation = 2;

/// Returns the key of an ID, which may have any length and any characters.
[[nodiscard]] std::string reservation_key(std::string_view id);
/// @param number  From 1 to pads_per_reservation.
[[nodiscard]] std::string pad_label(int number);
/// Inserts a label into the path of a contender, or into its stem.
[[nodiscard]] std::string with_label(std::string_view contender, std::string_view label);

[[nodiscard]] bool is_reservation(std::string_view path);
[[nodiscard]] bool is_pad(std::string_view path);

}  // namespace zkr::recipes
