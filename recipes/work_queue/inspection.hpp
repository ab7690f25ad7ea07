#pragma once

#include <span>

#include "recipes/work_queue/task_machine.hpp"

// The calls that inspect a queue and deal with dead letters. `done` runs on the client's inner strand, or inside the call.
namespace zkr::recipes::tasks {

void start_status(const std::shared_ptr<const queue_setup>& setup, handler<work_queue_status> done, call_options wait);
void start_dead_letters(const std::shared_ptr<const queue_setup>& setup, std::size_t most,
                        handler<std::vector<dead_letter>> done, call_options wait);

enum class dead_letter_fate : std::uint8_t { retry, discard };
void start_removal(const std::shared_ptr<const queue_setup>& setup, std::int64_t id, dead_letter_fate fate,
                   handler<void> done, call_options wait);
/// Removes the first N dead letters of `ids` in one transaction, where N is at least 1 and as large as possible. `done`
/// receives N. `ids` must not be empty.
void start_removals(const std::shared_ptr<const queue_setup>& setup, std::span<const std::int64_t> ids,
                    dead_letter_fate fate, handler<std::size_t> done, call_options wait);
/// The blocking form of start_removals(), for `zkr queue`. It also checks the options.
[[nodiscard]] result<std::size_t> remove_next_dead_letters(const queue_setup& setup, std::span<const std::int64_t> ids,
                                                           dead_letter_fate fate, call_options wait);

}  // namespace zkr::recipes::tasks
