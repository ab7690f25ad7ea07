#pragma once

#include <cstdint>
#include <limits>

// The stored ephemeralOwner of a znode encodes its kind (Apache's EphemeralType). Clients see only a session ID or 0.
namespace zkr::backend {

enum class node_kind : std::uint8_t { persistent, ephemeral, container, ttl };

inline constexpr std::int64_t container_owner = std::numeric_limits<std::int64_t>::min();
inline constexpr std::int64_t largest_ttl_ms = 0xff'ffff'ffff;
inline constexpr std::uint64_t ttl_marker = 0xff00'0000'0000'0000;

[[nodiscard]] constexpr std::int64_t ttl_owner(std::int64_t ttl_ms) noexcept {
  return static_cast<std::int64_t>(ttl_marker | static_cast<std::uint64_t>(ttl_ms));
}

/// Returns the kind of znode that an ephemeralOwner value stands for. The session IDs of an Apache server with the ID 255
/// have the same top byte as an encoded TTL, so the caller states whether `owner` is a known session.
[[nodiscard]] constexpr node_kind kind_of(std::int64_t owner, bool is_session) noexcept {
  if (owner == 0) return node_kind::persistent;
  if (owner == container_owner) return node_kind::container;
  if (is_session) return node_kind::ephemeral;
  return (static_cast<std::uint64_t>(owner) & ttl_marker) == ttl_marker ? node_kind::ttl : node_kind::ephemeral;
}

[[nodiscard]] constexpr std::int64_t ttl_of(std::int64_t owner) noexcept { return owner & largest_ttl_ms; }

}  // namespace zkr::backend
