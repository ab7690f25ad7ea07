#pragma once

#include <string>
#include <vector>

#include "recipes/common/contenders/survey_machine.hpp"

namespace zkr::recipes {

/// Reads the contenders in a directory, in queue order. `done` runs on the client's inner strand, or inside this call.
void start_survey(const operations& client, const std::string& path, std::vector<std::string> patterns,
                  survey_scope scope, handler<std::vector<participant>> done, call_options wait,
                  election_rule rule = nullptr);

}  // namespace zkr::recipes
