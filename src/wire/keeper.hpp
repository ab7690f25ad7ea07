#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// ClickHouse Keeper's extensions of the protocol, which tell a client whether Keeper is serving and what it supports.
namespace zkr::wire {

/// The protocol version and the session ID in the handshake response of a Keeper that cannot serve, for example because it has
/// no leader (`KEEPER_PROTOCOL_VERSION_CONNECTION_REJECT`).
inline constexpr std::int32_t keeper_rejection_version = 42;
inline constexpr std::int64_t keeper_rejection_session = -1;

/// The znode whose data has one bit for each optional feature, starting with the highest bit of the first byte.
inline constexpr std::string_view keeper_feature_flags_path = "/keeper/feature_flags";

/// The positions of the bits that concern ZooKeeper's own requests (`KeeperFeatureFlag`).
enum class keeper_feature : std::uint8_t { multi_read = 1, persistent_watches = 7, create_with_stats = 8 };

[[nodiscard]] constexpr bool has_keeper_feature(std::string_view flags, keeper_feature feature) noexcept {
  const auto bit = static_cast<std::size_t>(feature);
  return bit / 8 < flags.size() && (static_cast<unsigned char>(flags[bit / 8]) & (0x80U >> (bit % 8))) != 0;
}

}  // namespace zkr::wire
