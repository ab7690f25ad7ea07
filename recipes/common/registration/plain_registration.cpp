#include "recipes/common/registration/plain_registration.hpp"

#include <utility>

#include "recipes/common/registration/registration_keeper.hpp"

namespace zkr::recipes {

void start_plain_registration(const operations& client, const persistent_node_options& options,
                              handler<registration> done, const call_options& wait,
                              std::function<std::string(std::string)> complete_data) {
  if (options.mode != create_mode::ephemeral && options.mode != create_mode::persistent) {
    return done(error(errc::invalid_argument, node_recipe, options.path, "mode: must be ephemeral or persistent"));
  }
  rival_judge judge = [rival_policy = options.rival, path = options.path](const node& rival, bool) -> std::any {
    if (rival_policy == rival_node::fail)
      return registration_machine::yield_to_rival{held_by(node_recipe, path, rival)};
    return registration_machine::await_rival{rival.stat, duration::zero()};
  };
  registration_settings settings{.recipe = node_recipe,
                                 .path = options.path,
                                 .data = options.data,
                                 .complete_data = std::move(complete_data),
                                 .mode = options.mode,
                                 .acl = options.acl,
                                 .parent_acl = options.parent_acl};
  start_registration(client, std::move(settings), std::move(judge), std::move(done), wait);
}

}  // namespace zkr::recipes
