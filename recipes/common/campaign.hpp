#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "zkrecipes/recipes/leadership.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"
#include "zkrecipes/watchdog.hpp"

// The campaign code that both elections share.
namespace zkr::recipes {

/// The default of call_options::timeout, for calls that always have a deadline.
inline constexpr duration default_timeout = std::chrono::seconds(15);

/// Runs a campaign's machine. `done` is called once, on the client's inner strand, with the leadership or an error. A
/// leadership that is won after the wait has ended is released.
void start_campaign(const operations& client, std::unique_ptr<settled_machine> algorithm, handler<leadership> done,
                    call_options wait);

/// Starts one campaign. The handler runs on the client's inner strand, or inside the call.
using campaign_starter = std::function<void(handler<leadership>, call_options)>;

/// Returns the error for a watchdog that an election cannot use.
[[nodiscard]] std::optional<error> why_unusable(const watchdog& health, const std::string& path);

/// Campaigns whenever `health` is healthy, and withdraws whenever it is not. The resulting leadership ends when the
/// watchdog becomes unhealthy.
void campaign_while_healthy(const operations& client, const std::string& path, const watchdog& health,
                            campaign_starter start, handler<leadership> done, call_options wait);

}  // namespace zkr::recipes
