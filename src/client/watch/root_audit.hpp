#pragma once

#include <cstdint>

#include "wire/messages.hpp"
#include "zkrecipes/stat.hpp"

namespace zkr::detail {

/// Checks that the events which name the root of a recursive watch are really about that znode.
///
/// ClickHouse Keeper names the watch's root in every event, whichever descendant has changed. Such a watch is useless, and a
/// client can detect that only by reading the root's stat. A server sends the event for a change before any reply that shows
/// the change. The audit therefore counts the events for the root between two reads of its stat. If the version and the
/// czxid show fewer changes than that, some events were about other znodes.
///
/// The class is not thread-safe.
class root_audit {
 public:
  /// Records an event that names the root.
  ///
  /// @return False if the event cannot be about the root.
  [[nodiscard]] bool note(wire::event_type type) noexcept;
  /// Compares the events since the previous call with the root's stat, which is null if the root does not exist.
  ///
  /// @return False if some of those events were not about the root.
  [[nodiscard]] bool confirm(const stat_t* now) noexcept;
  /// Whether confirm() has been called. Until then, every event is accepted.
  [[nodiscard]] bool started() const noexcept { return started_; }

 private:
  bool started_ = false;
  std::int64_t czxid_ = 0;  ///< From the previous stat, or -1 if the root did not exist.
  // These members hold what the events since the previous stat imply about the root.
  bool exists_ = false;
  bool replaced_ = false;      ///< The root was deleted or created.
  std::uint32_t version_ = 0;  ///< The version from which `writes_` counts.
  std::uint32_t writes_ = 0;
};

}  // namespace zkr::detail
