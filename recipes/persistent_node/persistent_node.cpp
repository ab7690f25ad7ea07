#include "zkrecipes/recipes/persistent_node.hpp"

#include "recipes/common/registration/registration_keeper.hpp"
#include "zkrecipes/recipes/kit/ownership.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace {

using recipes::registration_machine;
using recipes::registration_settings;

constexpr std::string_view node_recipe = "persistent_node";

void begin(const operations& client, const persistent_node_options& options, handler<registration> done,
           const call_options& wait) {
  if (options.mode != create_mode::ephemeral && options.mode != create_mode::persistent) {
    return done(error(errc::invalid_argument, node_recipe, options.path, "mode: must be ephemeral or persistent"));
  }
  recipes::rival_judge judge = [rival_policy = options.rival, path = options.path](const node& rival,
                                                                                   bool) -> std::any {
    if (rival_policy == rival_node::fail) {
      return registration_machine::give_way{recipes::held_by(node_recipe, path, rival)};
    }
    return registration_machine::await_rival{rival.stat, duration::zero()};
  };
  recipes::start_registration(client,
                              registration_settings{.recipe = node_recipe,
                                                    .path = options.path,
                                                    .data = options.data,
                                                    .mode = options.mode,
                                                    .acl = options.acl,
                                                    .parent_acl = options.parent_acl},
                              std::move(judge), std::move(done), wait);
}

}  // namespace

persistent_node::persistent_node(operations client, persistent_node_options options)
    : client_share_(detail::take_share(client)), client_(std::move(client)), options_(std::move(options)) {}

result<registration> persistent_node::start(call_options wait) {
  return recipes::block_on<registration>(
      client_, node_recipe, [&](handler<registration> done) { begin(client_, options_, std::move(done), wait); });
}

void persistent_node::async_start(handler<registration> done, call_options wait) {
  begin(client_, options_, recipes::on_handlers(client_, std::move(done)), wait);
}

}  // namespace zkr
