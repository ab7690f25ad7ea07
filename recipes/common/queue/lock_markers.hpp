#pragma once

#include <array>
#include <string>
#include <string_view>

#include "client/session/uuid_layout.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"

// The *patterns* of contenders, as Curator has them: the text before the sequence number in a name. A mutex and a
// shared_mutex on one path exclude each other, so each knows the other's names.
namespace zkr::recipes {

inline constexpr std::string_view mutex_marker = "lock-";
inline constexpr std::string_view writer_marker = zkr::detail::writer_pattern;
inline constexpr std::string_view reader_marker = zkr::detail::reader_pattern;
inline constexpr std::string_view latch_marker = "latch-";
inline constexpr std::string_view lease_marker = "lease-";
inline constexpr std::string_view kazoos_lock_marker = "__lock__";
inline constexpr std::string_view kazoos_reader_marker = "__rlock__";
inline constexpr std::array all_markers{mutex_marker,  latch_marker,       lease_marker,        reader_marker,
                                        writer_marker, kazoos_lock_marker, kazoos_reader_marker};
/// The directory of a semaphore in which its contenders have the `lease_marker`.
inline constexpr std::string_view lease_directory = "leases";

/// The parent's data after a release in a long queue, followed by the name of the released znode.
inline constexpr std::string_view release_mark = "zkrecipes-released ";

/// The fourth group of the UUID of a writer that writes to its znode before it downgrades. In a random UUID, that
/// group starts with 8, 9, a or b.
inline constexpr std::string_view announcing_group = "-e0d6-";
inline constexpr std::size_t announcing_group_at = zkr::detail::uuid_layout::flags.at - 1;  // at the hyphen

[[nodiscard]] inline bool announces_itself(std::string_view name) {
  constexpr auto at = std::string_view("_c_").size() + announcing_group_at;
  return name.size() > at && name.substr(at).starts_with(announcing_group);
}

}  // namespace zkr::recipes
