#pragma once

/// @file
/// The data of a contender's znode. The library uses this header; applications do not need it.

#include <cstdint>
#include <string>
#include <string_view>

#include "zkrecipes/grant.hpp"
#include "zkrecipes/operations.hpp"

// The data consists of an optional break mark and a payload. The payload is the contender's ID, the data that a leader has
// set, or a revocation request. Only a break adds or removes the mark, and every write of the payload keeps it. Releases must
// agree on this format, so it never changes. See docs/design/break.md.
namespace zkr::detail {

/// `zkr break` puts this text in front of the payload. The holder finds it at its next lease renewal and loses its grant.
inline constexpr std::string_view break_mark = "__BREAK__ ";
/// The payload with which Curator's Revoker asks a contender to give up the lock.
inline constexpr std::string_view revocation_request = "__REVOKE__";

/// Returns true if the znode tells its holder to stop. A znode that has never been written has only an ID.
[[nodiscard]] inline bool is_marked(const node& contender) noexcept {
  return contender.stat.version != 0 && contender.data.starts_with(break_mark);
}
/// Returns the data without the mark.
[[nodiscard]] inline std::string_view payload_of(const node& contender) noexcept {
  return std::string_view(contender.data).substr(contender.data.starts_with(break_mark) ? break_mark.size() : 0);
}
/// Returns the data of a marked znode with this payload.
[[nodiscard]] inline std::string with_mark(std::string_view payload) { return std::string(break_mark).append(payload); }

/// Replaces the payload of a grant's znode, unless the grant has ended. The calls for one grant are applied in order. `done`
/// runs on any thread, and may run inside this call.
void async_set_payload(const grant& held, std::string payload, handler<void> done, call_options wait);
/// Replaces the payload of the znode that has this czxid with revocation_request. `done` runs as above.
void async_request_revocation(const operations& client, std::string path, std::int64_t czxid, handler<void> done,
                              call_options wait);

}  // namespace zkr::detail
