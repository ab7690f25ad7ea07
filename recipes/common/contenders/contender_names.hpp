#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/contenders/lock_patterns.hpp"

// Recognizes the contenders for locks, permits and leaderships by their paths.
namespace zkr::recipes::contender_names {

/// Whether the name ends like a contender's name. That is enough to protect the znode from deletion. zkr's checks and metrics
/// count the znode only if is_in_a_queue() is true too.
[[nodiscard]] bool may_be_contender(std::string_view path);
/// Whether the whole name has the form that zkrecipes, Curator, kazoo or the Go client gives to a contender.
[[nodiscard]] bool is_in_a_queue(std::string_view path);
/// Returns the sequence number if is_in_a_queue() accepts the name, and nothing for a name such as "clock-0000000001".
[[nodiscard]] std::optional<std::int32_t> contender_number(std::string_view name);
[[nodiscard]] bool has_pattern(std::string_view path, std::string_view pattern);
[[nodiscard]] bool is_reader(std::string_view path);
/// Whether the contender's name has one of kazoo's patterns.
[[nodiscard]] bool belongs_to_kazoo(std::string_view path);
/// The `own_lock_pattern` of a contender, or an empty string.
[[nodiscard]] std::string_view own_pattern_of(std::string_view path);
/// Returns `patterns`, followed by each further `own_lock_pattern` that occurs in `names`.
[[nodiscard]] std::vector<std::string> with_own_patterns(std::vector<std::string> patterns,
                                                         const std::vector<std::string>& names);
/// Suggests a name pattern that matches `path`, a sequential znode that is not a known contender, and similar znodes. The
/// pattern is empty if the name has only a unique ID, or nothing, before the sequence number.
[[nodiscard]] std::optional<std::string> stranger_pattern(std::string_view path);
/// Whether a contender is the child of a reservation.
[[nodiscard]] bool is_step(std::string_view contender);
/// Returns the path of the lock, semaphore or election that a contender belongs to. A semaphore's waiters queue in a
/// directory of their own, which counts as a separate lock.
[[nodiscard]] std::string lock_of(std::string_view contender);
/// Whether this is the name of an election's handoff request or of its guard. Both are siblings of the election's znode.
[[nodiscard]] bool is_handoff_request(std::string_view name);

}  // namespace zkr::recipes::contender_names
