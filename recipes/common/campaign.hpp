#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "zkrecipes/recipes/leadership.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"
#include "zkrecipes/watchdog.hpp"

// What both elections' campaigns have in common beside their machines.
namespace zkr::recipes {

/// What a call with a deadline of its own gets where the caller names none (call_options::timeout).
inline constexpr duration default_timeout = std::chrono::seconds(15);

/// Runs a campaign's machine. `done` is called once, on the client's inner strand: with the leadership, or with the reason why
/// there is none. A leadership that comes after the wait's end is given back.
void start_campaign(const operations& client, std::unique_ptr<settled_machine> algorithm, handler<leadership> done,
                    call_options wait);

/// Starts one campaign. The handler runs on the client's inner strand, or inside the call.
using campaign_starter = std::function<void(handler<leadership>, call_options)>;

/// Returns the error for a watchdog that an election cannot use.
[[nodiscard]] std::optional<error> why_unusable(const watchdog& health, const std::string& path);

/// Campaigns whenever `health` is healthy, and withdraws whenever it is not. The resulting leadership ends with the health.
void campaign_while_healthy(const operations& client, const std::string& path, const watchdog& health,
                            campaign_starter start, handler<leadership> done, call_options wait);

}  // namespace zkr::recipes
