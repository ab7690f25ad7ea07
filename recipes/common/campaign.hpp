#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "zkrecipes/recipes/leadership.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

// What both elections' campaigns have in common beside their machines.
namespace zkr::recipes {

/// What a call with a deadline of its own gets where the caller names none (call_options::timeout).
inline constexpr duration default_timeout = std::chrono::seconds(15);

/// Runs a campaign's machine. `done` is called once, on the client's inner strand: with the leadership, or with the reason why
/// there is none. A leadership that comes after the wait's end is given back.
void start_campaign(const operations& client, std::unique_ptr<settled_machine> algorithm, handler<leadership> done,
                    call_options wait);

}  // namespace zkr::recipes
