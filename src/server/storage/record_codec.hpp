#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/state/transaction.hpp"

// Converts between transactions and the payloads of Apache's log. A payload is a header, a record and an optional
// digest of the tree.
namespace zkr::backend {

/// The longest payload, string or buffer that Apache reads by default (twice its jute.maxbuffer). This server writes no
/// longer ones, but reads them.
inline constexpr std::size_t largest_payload_bytes = 2'097'150;

void append_payload(std::string& to, const transaction& what, std::optional<std::uint64_t> digest = std::nullopt);

struct decoded_payload {
  transaction what;
  std::optional<std::uint64_t> digest;
};

/// Returns nothing unless `payload` is a complete record of a known type. The views in the result point into `payload`.
/// A check outside a multi, which Apache 3.8 writes but cannot read back, becomes a record that changes nothing.
[[nodiscard]] std::optional<decoded_payload> decode_payload(std::string_view payload);

}  // namespace zkr::backend
