#pragma once

#include <cstdint>
#include <string_view>

#include "server/state/tree.hpp"

namespace zkr::backend {

/// Continues an Adler-32 checksum from `so_far`.
[[nodiscard]] std::uint32_t adler32(std::string_view bytes, std::uint32_t so_far = 1) noexcept;

/// A znode's share of Apache's tree digest: a CRC-32 of its path, data and stored Stat. It is 0 below /zookeeper.
[[nodiscard]] std::uint64_t digest_of(const node& one);
/// The sum over all nodes, modulo 2^64 (version 2 of the digest).
[[nodiscard]] std::uint64_t digest_of(const tree& nodes);
/// Whether `digest` matches the tree, with its paths encoded in either UTF-8 or ASCII. Apache uses Java's default character
/// set for the digest, which is ASCII if no locale is set.
[[nodiscard]] bool has_digest(const tree& nodes, std::uint64_t digest);
inline constexpr std::int32_t digest_version = 2;

/// Calls `visit` for every znode, parents first and the last child first. With this order, the built-in znodes are
/// visited in the order in which Apache writes them.
template <typename Visitor>
void walk(const tree& nodes, Visitor visit) {
  const node* at = &nodes.root();
  while (at != nullptr) {
    visit(*at);
    if (at->last_child != nullptr) {
      at = at->last_child;
      continue;
    }
    while (at != nullptr && at->previous_sibling == nullptr) at = at->parent;
    if (at != nullptr) at = at->previous_sibling;
  }
}

}  // namespace zkr::backend
