#pragma once

#include <optional>
#include <string>
#include <vector>

#include "recipes/claim_election/epoch_path.hpp"
#include "recipes/common/queue/lock_markers.hpp"
#include "zkrecipes/client.hpp"

// Decides whether znodes belong to a recipe. Their names and formats are defined beside each recipe.
namespace zkr::cli {

/// A possible recipe is protected from deletion like a certain one, but causes no finding and no metric.
enum class certainty { no, possible, certain };

/// A contender for a lock, a permit or a leadership is certain if zkrecipes, Curator, kazoo or the Go client names it so.
[[nodiscard]] certainty recognise_contender(std::string_view path);
[[nodiscard]] inline bool may_be_contender(std::string_view path) { return recognise_contender(path) != certainty::no; }
[[nodiscard]] inline bool is_in_a_queue(std::string_view path) {
  return recognise_contender(path) == certainty::certain;
}
/// The sequence number of a certain contender. Unset for similar names, such as "clock-0000000001".
[[nodiscard]] std::optional<std::int32_t> contender_number(std::string_view name);
[[nodiscard]] bool has_marker(std::string_view path, std::string_view marker);
[[nodiscard]] bool is_reader(std::string_view path);
/// An unreadable znode does not stop a holder of kazoo, and a waiter of kazoo would never learn of its deletion.
[[nodiscard]] bool is_kazoos(std::string_view path);
/// The `own_lock_pattern` of a contender, or an empty string.
[[nodiscard]] std::string_view own_pattern_of(std::string_view path);
/// Returns `markers`, followed by the other own patterns that occur in `names`.
[[nodiscard]] std::vector<std::string> with_own_patterns(std::vector<std::string> markers,
                                                         const std::vector<std::string>& names);
/// For a sequential znode that is no known contender, returns the pattern that would match it and its like. The pattern is
/// empty if only a unique ID, or nothing, precedes the number.
[[nodiscard]] std::optional<std::string> stranger_pattern(std::string_view path);
/// Says how to share a queue with the znodes that have this result of stranger_pattern().
[[nodiscard]] std::string stranger_advice(const std::string& pattern);
/// Whether a contender is the child of a reservation.
[[nodiscard]] bool is_step(std::string_view contender);
/// The path of the lock, semaphore or election of a contender. The waiters of a semaphore count as a lock of their own.
[[nodiscard]] std::string lock_of(std::string_view contender);
/// Returns the znodes of the holders whose COMMAND this process is a part of.
[[nodiscard]] std::vector<std::string> enclosing_holders();
/// Whether an ephemeral znode with this name belongs to the election beside it.
[[nodiscard]] bool is_handoff_request(std::string_view name);

/// Whether `epoch` counts the leaders of a claim election at `path`. `leader` is the stat of that znode, or null.
[[nodiscard]] certainty recognise_claim(const std::string& path, const stat_t* leader, const std::string& epoch_path,
                                        const node& epoch);
/// Whether `path`, whose children are `names`, is a work queue or a part of one.
[[nodiscard]] bool is_work_queue(client& with, const std::string& path, const std::vector<std::string>& names);
/// Whether `path` is a partition group, and this client may read its configuration.
[[nodiscard]] bool is_partition_group(client& with, const std::string& path, const call_options& wait = {});

}  // namespace zkr::cli
