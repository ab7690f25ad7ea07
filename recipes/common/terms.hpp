#pragma once

#include "recipes/common/campaign.hpp"

// The loop of run() and async_run(), which both elections share.
namespace zkr::recipes {

struct term_settings {
  operations client;
  campaign_starter campaign;
  call_options wait;  ///< Limits the whole loop.
  time_limit stop_grace;
  bool reports_losses = true;  ///< False if another recipe uses the election internally.
};

/// See leader_election::run().
result<void> run_terms(term_settings settings, unique_function<void(leadership&)>& lead);
/// See leader_election::async_run().
void async_run_terms(term_settings settings, unique_function<void(leadership)> lead, handler<void> done);

}  // namespace zkr::recipes
