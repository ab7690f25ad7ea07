#include "zkrecipes/recipes/persistent_node.hpp"

#include "recipes/common/registration/plain_registration.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {

persistent_node::persistent_node(operations client, persistent_node_options options)
    : client_(std::move(client)), options_(std::move(options)) {}

result<registration> persistent_node::start(call_options wait) {
  return recipes::block_on<registration>(client_, recipes::node_recipe, [&](handler<registration> done) {
    recipes::start_plain_registration(client_, options_, std::move(done), wait);
  });
}

void persistent_node::async_start(handler<registration> done, call_options wait) {
  recipes::start_plain_registration(client_, options_, recipes::on_handlers(client_, std::move(done)), wait);
}

}  // namespace zkr
