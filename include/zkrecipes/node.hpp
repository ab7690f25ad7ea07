#pragma once

/// @file
/// The results of znode operations, and watch events.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/acl.hpp"
#include "zkrecipes/error.hpp"
#include "zkrecipes/stat.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr {

/// A znode's data and metadata, read atomically.
struct node {
  std::string data;  ///< The data. Null data on the server is returned as an empty string.
  stat_t stat;       ///< The metadata.
};

/// A znode's ACL and metadata, as read at one moment.
struct node_acl {
  acl_list acl;  ///< The ACL.
  stat_t stat;   ///< The metadata. Pass its `aversion` to operations::set_acl().
};

/// The result of creating a znode.
struct created {
  std::string path;  ///< The path of the new znode, including its sequence number if it has one.
  stat_t stat;       ///< The metadata of the new znode.
};

/// The result of listing a znode's children.
struct child_list {
  std::vector<std::string> names;  ///< The names (not the paths) of the children, in no particular order.
  stat_t stat;                     ///< The metadata of the parent znode.
};

/// The reason why a one-shot watch fired.
enum class watch_event_type {
  created,           ///< The znode was created.
  removed,           ///< The znode was deleted.
  data_changed,      ///< The znode's data was set.
  children_changed,  ///< A child was created or deleted.
  session_lost,      ///< The session ended before the watch fired. The watch is not carried over to the next session.
  closed,            ///< The client was closed before the watch fired.
};

/// Returns the name of an event type, such as "data_changed".
[[nodiscard]] std::string_view to_string(watch_event_type type) noexcept;

/// The notification that a one-shot watch delivers.
struct watch_event {
  watch_event_type type = watch_event_type::closed;  ///< What happened.
  std::string path;                                  ///< The path of the watched znode.
};

/// The handler of a one-shot watch. It is called exactly once if the read that set the watch succeeded, or if
/// operations::exists() found no znode. Otherwise it is never called.
using watch_handler = unique_function<void(const watch_event&)>;

/// The current state of a znode, as reported by operations::watch(). Changes in quick succession may be coalesced, but
/// the latest state is always reported.
struct node_change {
  std::string path;               ///< The path of the watched znode.
  std::optional<zkr::node> node;  ///< The data and metadata. It is unset if the znode does not exist.
  /// Set if the znode cannot be read (`no_auth`, for example) or the subscription has ended (`closed`).
  std::optional<zkr::error> problem;
};

/// The current children of a znode, as reported by operations::watch_children().
struct children_change {
  std::string path;                    ///< The path of the watched znode.
  std::optional<child_list> children;  ///< The children. It is unset if the znode does not exist.
  std::optional<zkr::error> problem;   ///< Set if the children cannot be listed or the subscription has ended.
};

}  // namespace zkr
