#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/work_queue/task_machine.hpp"

// The waiting list of idle workers. PROTOCOL.md describes the znodes.
namespace zkr::recipes::tasks {

/// The name of a child of `idle`, without its sequence number.
struct entry_name {
  std::string worker;  ///< The name of the owner's znode in `workers`.
  std::uint64_t serial = 0;
  std::size_t wanted = 0;  ///< How many tasks other workers may assign to the owner.

  [[nodiscard]] std::string prefix() const;
  /// Returns nothing for an entry that takes no assignments.
  [[nodiscard]] static std::optional<entry_name> parse(std::string_view name);
};

/// Whether a child of `taken` is an assignment (a task set aside for a worker) instead of a claim. The serial number in the
/// name is even for an assignment, and odd for a claim. Workers of earlier releases do not follow this rule.
[[nodiscard]] inline bool is_assignment(const claim_name& own) { return own.serial % 2 == 0; }

/// The tasks that are assigned to one waiting worker. An assignment does not count as an attempt, so the attempt count in
/// each name covers only earlier attempts.
struct assignment {
  std::string entry;   ///< The entry's path.
  std::string worker;  ///< The path of its owner's znode.
  std::vector<claim_name> tasks;
};

/// Assigns tasks to the entries of a waiting list, and advances the head past them. It skips the caller's own entry at
/// `position`, and the first entry, whose worker may be paused.
/// @param end The ID after the newest task.
/// @param claims How many tasks the caller claims for itself in the same transaction.
[[nodiscard]] std::vector<assignment> assign_tasks(const queue_setup& setup,
                                                   const std::vector<std::string>& waiting_list, std::size_t position,
                                                   head& first, std::int64_t end, std::size_t claims);

/// Adds the writes that create the assignments and delete their entries.
void add_assignments(transaction& writes, const queue_setup& setup, const std::vector<assignment>& all);

// Whether assignments should also be recorded as *notes* in the data of `workers`. A worker can find its assignments in a
// note without listing `taken`, which is expensive if the workers hold many tasks. A note is only a hint. The transaction
// that accepts the assignments fails if the note is wrong, and a worker without a note lists `taken`.

[[nodiscard]] inline bool needs_notes(std::size_t taken_count) { return taken_count > 100; }
/// Returns the new data of `workers`: a note for each assignment in `round`, followed by as many of the other workers'
/// `earlier` notes as fit.
[[nodiscard]] std::string add_notes(const std::vector<assignment>& round, std::string_view earlier);
/// Returns the assignments of an entry, if they have a note.
/// @param worker The name of the owner's znode.
[[nodiscard]] std::vector<claim_name> find_note(std::string_view notes, std::string_view worker, std::uint64_t serial);

}  // namespace zkr::recipes::tasks
