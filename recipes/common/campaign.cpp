#include "recipes/common/campaign.hpp"

#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes {

void start_campaign(const operations& client, std::unique_ptr<settled_machine> algorithm, handler<leadership> done,
                    call_options wait) {
  run_machine(client, std::move(algorithm), std::move(done), std::move(wait),
              [](verdict end) { return leadership(std::move(end.held)); });
}

}  // namespace zkr::recipes
