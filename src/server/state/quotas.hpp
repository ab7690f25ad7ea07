#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/state/tree.hpp"

// Quotas, stored as in Apache. The limits for PATH are the data of /zookeeper/quota/PATH/zookeeper_limits, and the usage is
// the data of its sibling zookeeper_stats. No other state exists. A path without limits uses those of its nearest ancestor
// that has some. Limits on the root never apply.
namespace zkr::backend {

/// The parsed form of "count=5,bytes=40". Limits can have more keys. -1 means unset.
struct quota_figures {
  std::int64_t count = -1;
  std::int64_t bytes = -1;
  std::int64_t count_hard_limit = -1;
  std::int64_t byte_hard_limit = -1;
};

/// A value that cannot be parsed counts as unset.
[[nodiscard]] quota_figures parse_quota(std::string_view text) noexcept;

/// A limit that a write would exceed.
struct quota_excess {
  bool hard = false;
  std::string path;     ///< The znode that has the limit.
  const char* of = "";  ///< "count" or "bytes".
  std::int64_t used = 0;
  std::int64_t allowed = 0;
};

/// Returns the limit on `path` that the change would exceed, preferring a hard limit. As in Apache, a soft limit is
/// ignored if there is also a hard one.
[[nodiscard]] std::optional<quota_excess> exceeded_quota(const tree& nodes, std::string_view path,
                                                         std::int64_t more_bytes, std::int64_t more_nodes);

/// Updates the usage znode in place, without changing its version or triggering watches.
void count_usage(tree& nodes, std::string_view path, std::int64_t more_bytes, std::int64_t more_nodes);
/// Adds a new znode to the quota usage. If the znode is a zookeeper_stats znode, the usage that it stores is recounted.
void count_created(tree& nodes, node& made);
/// Recounts all usage, because a snapshot's usage values may be from a different moment than its znodes.
void recount_usage(tree& nodes);

}  // namespace zkr::backend
