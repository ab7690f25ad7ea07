#include "zkrecipes/recipes/shared_value.hpp"

#include "recipes/common/versioned_node.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr {
namespace {

using recipes::update_kind;
using recipes::versioned_node;

versioned_node::change in_terms_of_nodes(shared_value::change how) {
  return
      [how = std::move(how)](const node& seen) mutable { return result<std::optional<std::string>>(how(seen.data)); };
}

error no_change(const std::string& path) {
  return error(errc::invalid_argument, "shared_value", path, "how: the function must not be empty");
}

versioned_node::change no_change() {
  return [](const node&) { return result<std::optional<std::string>>(std::nullopt); };
}

versioned_node::change always(std::string value) {
  return [value = std::move(value)](const node&) { return result<std::optional<std::string>>(value); };
}

}  // namespace

shared_value::shared_value(operations client, shared_value_options options)
    : client_(client),
      node_(std::make_shared<versioned_node>(
          std::move(client), recipes::versioned_node_settings{.recipe = "shared_value",
                                                              .path = std::move(options.path),
                                                              .initial = std::move(options.initial),
                                                              .acl = std::move(options.acl),
                                                              .parent_acl = std::move(options.parent_acl)})) {}

result<node> shared_value::get(call_options wait) {
  return recipes::node_of(node_)->update(no_change(), update_kind::read, std::move(wait));
}

void shared_value::async_get(handler<node> done, call_options wait) {
  recipes::node_of(node_)->async_update(no_change(), update_kind::read, std::move(done), std::move(wait));
}

result<std::optional<stat_t>> shared_value::try_set(std::string value, const stat_t& seen, call_options wait) {
  return recipes::node_of(node_)->try_write(std::move(value), seen, std::move(wait));
}

void shared_value::async_try_set(std::string value, const stat_t& seen, handler<std::optional<stat_t>> done,
                                 call_options wait) {
  recipes::node_of(node_)->async_try_write(std::move(value), seen, std::move(done), std::move(wait));
}

result<node> shared_value::update(change how, call_options wait) {
  if (!how) return no_change(recipes::node_of(node_)->settings().path);
  return recipes::node_of(node_)->update(in_terms_of_nodes(std::move(how)), update_kind::at_most_once, std::move(wait));
}

void shared_value::async_update(change how, handler<node> done, call_options wait) {
  if (!how) {
    return recipes::run_handler(
        client_,
        [done = std::move(done), path = recipes::node_of(node_)->settings().path]() mutable { done(no_change(path)); });
  }
  recipes::node_of(node_)->async_update(in_terms_of_nodes(std::move(how)), update_kind::at_most_once, std::move(done),
                                        std::move(wait));
}

result<node> shared_value::set(std::string value, call_options wait) {
  return recipes::node_of(node_)->update(always(std::move(value)), update_kind::at_most_once, std::move(wait));
}

void shared_value::async_set(std::string value, handler<node> done, call_options wait) {
  recipes::node_of(node_)->async_update(always(std::move(value)), update_kind::at_most_once, std::move(done),
                                        std::move(wait));
}

subscription shared_value::watch(unique_function<void(const node_change&)> handler) {
  return client_.watch(recipes::node_of(node_)->settings().path, std::move(handler));
}

}  // namespace zkr
