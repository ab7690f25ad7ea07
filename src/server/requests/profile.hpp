#pragma once

#include <cstdint>
#include <string_view>

#include "wire/messages.hpp"
#include "zkrecipes/server_compatibility.hpp"

namespace zkr::backend {

/// The internal counterpart of `server_compatibility`, with the same values.
enum class compatibility : std::uint8_t { v3_8, v3_9, v3_5, v3_8_4, optimized_watches, keeper, keeper_26_1, keeper_25 };

[[nodiscard]] constexpr compatibility to_backend(server_compatibility profile) noexcept {
  return static_cast<compatibility>(profile);
}

/// How one kind of server behaves on the wire. The default values are those of the default profile.
/// zkrecipes/server_compatibility.hpp lists the differences.
struct profile {
  // Request types that not every server supports.
  bool create2 = true;
  bool extended_znodes = true;     ///< createContainer and createTTL.
  bool remove_watches = true;      ///< checkWatches, removeWatches and setWatches.
  bool persistent_watches = true;  ///< addWatch and setWatches2.
  bool multi_read = true;
  bool queries = true;  ///< getEphemerals, getAllChildrenNumber and whoAmI.

  bool exists_needs_read = false;    ///< ZOOKEEPER-2590.
  bool events_need_read = true;      ///< CVE-2024-23944.
  bool events_have_zxid = false;     ///< ZOOKEEPER-4655.
  bool stat_in_multi = false;        ///< A create2 inside a multi returns a Stat (ZOOKEEPER-4026).
  bool exact_watch_types = false;    ///< removeWatches distinguishes persistent watches (ZOOKEEPER-4471).
  bool logs_pathless_multi = false;  ///< A multi with a null path is logged as a failed transaction, as in 3.9.6.
  bool one_mode_per_path = false;    ///< A later watch replaces an earlier one (before ZOOKEEPER-4466).
  /// addWatch fails with a marshalling error, because Apache's watch manager throws.
  bool rejects_add_watch = false;
  bool add_watch_has_body = true;        ///< The reply to addWatch contains an error code.
  bool missed_events_need_read = false;  ///< setWatches checks the ACL before it reports a missed change.

  /// The server is ClickHouse Keeper:
  /// - It never resumes a session, and its session password is all zeros.
  /// - It closes the connection without a reply after an unknown request. SASL is unknown.
  /// - An event of a recursive watch names the root of the watch instead of the znode that changed.
  /// - A failed read in a multiRead has no body.
  /// - getACL returns an empty list for the open ACL.
  /// - Deleting a znode does not change the pzxid of its parent.
  bool keeper = false;
  std::string_view feature_flags = {};  ///< The data of Keeper's `/keeper/feature_flags`.

  /// Returns false for a request type that this kind of server lacks but another kind has.
  [[nodiscard]] bool knows(wire::opcode type) const noexcept;
};

[[nodiscard]] profile profile_of(compatibility which) noexcept;

}  // namespace zkr::backend
