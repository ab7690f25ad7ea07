#pragma once

#include "recipes/work_queue/task_machine.hpp"

// The calls that inspect a queue and deal with dead letters. `done` runs on the client's inner strand, or inside the call.
namespace zkr::recipes::tasks {

void start_status(const std::shared_ptr<const queue_setup>& setup, handler<work_queue_status> done, call_options wait);
void start_dead_letters(const std::shared_ptr<const queue_setup>& setup, std::size_t most,
                        handler<std::vector<dead_letter>> done, call_options wait);

enum class dead_letter_fate : std::uint8_t { retry, discard };
void start_removal(const std::shared_ptr<const queue_setup>& setup, std::int64_t id, dead_letter_fate fate,
                   handler<void> done, call_options wait);

}  // namespace zkr::recipes::tasks
