#pragma once

#include "zkrecipes/recipes/leader_election.hpp"

// The operator's side of a pause. The handlers run on a strand of the client, or inside the call.
namespace zkr::recipes {

/// See leader_election::pause().
void start_pause(const operations& client, const leader_election_options& options, duration limit,
                 handler<std::string> done, call_options wait);

enum class resume_when { primary_is_back, now };

/// See leader_election::resume() and resume_now().
void start_resume(const operations& client, const leader_election_options& options, resume_when when,
                  handler<void> done, call_options wait);

}  // namespace zkr::recipes
