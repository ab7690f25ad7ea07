#pragma once

#include <array>
#include <string>
#include <string_view>

#include "client/session/uuid_layout.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"

// The *patterns* of contenders, as Curator has them: the text before the sequence number in a name. A mutex and a
// shared_mutex on one path exclude each other, so each knows the other's names.
namespace zkr::recipes {

inline constexpr std::string_view mutex_pattern = "lock-";
inline constexpr std::string_view writer_pattern = zkr::detail::writer_pattern;
inline constexpr std::string_view reader_pattern = zkr::detail::reader_pattern;
inline constexpr std::string_view latch_pattern = "latch-";
inline constexpr std::string_view lease_pattern = "lease-";
inline constexpr std::string_view kazoo_lock_pattern = "__lock__";
inline constexpr std::string_view kazoo_reader_pattern = "__rlock__";
inline constexpr std::array all_patterns{mutex_pattern,  latch_pattern,      lease_pattern,       reader_pattern,
                                         writer_pattern, kazoo_lock_pattern, kazoo_reader_pattern};
/// The name of the subdirectory that holds a semaphore's lease znodes. Their names match `lease_pattern`.
inline constexpr std::string_view lease_directory = "leases";

/// After a release in a long queue, the parent's data is this prefix and the name of the released znode.
inline constexpr std::string_view release_mark = "zkrecipes-released ";

/// Some writers announce a downgrade by first writing to their znode. Such a writer uses this text as the fourth group of the
/// UUID in its name. A random UUID never matches, because its fourth group starts with 8, 9, a or b.
inline constexpr std::string_view announcing_group = "-e0d6-";
inline constexpr std::size_t announcing_group_at = zkr::detail::uuid_layout::flags.at - 1;  // at the hyphen

[[nodiscard]] inline bool announces_itself(std::string_view name) {
  constexpr auto at = std::string_view("_c_").size() + announcing_group_at;
  return name.size() > at && name.substr(at).starts_with(announcing_group);
}

}  // namespace zkr::recipes
