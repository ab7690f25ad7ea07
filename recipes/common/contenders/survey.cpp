#include "recipes/common/contenders/survey.hpp"

#include "recipes/common/campaign.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes {

void start_survey(const operations& client, const std::string& path, std::vector<std::string> patterns,
                  survey_scope scope, handler<std::vector<participant>> done, call_options wait, election_rule rule) {
  if (auto valid = check_path(path); !valid) return done(std::move(valid).error());
  if (!wait.timeout) wait.timeout = default_timeout;
  auto found = std::make_shared<std::vector<participant>>();
  run_machine(client, std::make_unique<survey_machine>(path, std::move(patterns), scope, found, rule), std::move(done),
              std::move(wait), [found](const verdict&) { return std::move(*found); });
}

}  // namespace zkr::recipes
