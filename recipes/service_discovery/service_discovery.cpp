#include "zkrecipes/recipes/service_discovery.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/retried_read.hpp"
#include "recipes/common/bound_call.hpp"
#include "recipes/common/campaign.hpp"
#include "recipes/common/registration/endpoints.hpp"
#include "recipes/common/registration/plain_registration.hpp"
#include "recipes/service_discovery/instance_reader.hpp"
#include "recipes/service_discovery/service_json.hpp"
#include "recipes/service_discovery/service_watch.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace {

using instance_vector = std::vector<discovered_instance>;
using name_vector = std::vector<std::string>;

constexpr auto discovery_recipe = recipes::service_recipe;

/// Returns the path of a child, or an error if the directory or the name is invalid.
result<std::string> child_of(const std::string& directory, const std::string& name) {
  if (directory.empty())
    return error(errc::invalid_path, discovery_recipe, {}, "service_discovery_options::base_path is not set");
  auto path = join_path(directory, name);
  if (name.empty() || name.find('/') != std::string::npos) {
    return error(errc::invalid_path, discovery_recipe, directory,
                 "a service name or instance ID must not be empty or contain '/'");
  }
  if (auto valid = check_path(path); !valid) return std::move(valid).error();
  return path;
}

result<std::string> path_of(const service_discovery_options& options, const std::string& service,
                            const std::string& id) {
  auto directory = child_of(options.base_path, service);
  return directory ? child_of(*directory, id) : std::move(directory);
}

/// Fills in the instance's defaults, and returns the options for its znode, or an error.
result<persistent_node_options> node_of(const operations& client, const service_discovery_options& options,
                                        service_instance& instance) {
  if (instance.id.empty()) instance.id = recipes::random_uuid(client);
  if (instance.id.empty()) return error(errc::closed, discovery_recipe, options.base_path);  // There is no client.
  if (recipes::names_no_host(instance.address)) instance.address = recipes::this_host_name();
  if (instance.registration_time == 0)
    instance.registration_time = recipes::wall_clock_now(client).time_since_epoch().count();
  auto path = path_of(options, instance.name, instance.id);
  if (!path) return std::move(path).error();
  if (instance.type == service_type::dynamic_sequential) {
    return error(errc::invalid_argument, discovery_recipe, *path,
                 "type: dynamic_sequential instances can be read but not registered");
  }
  auto text = to_json(instance);
  if (!text) return std::move(text).error();
  const bool dynamic = instance.type == service_type::dynamic;
  return persistent_node_options{.path = *std::move(path),
                                 .data = *std::move(text),
                                 .mode = dynamic ? create_mode::ephemeral : create_mode::persistent,
                                 .rival = options.rival,
                                 .acl = options.acl,
                                 .parent_acl = options.parent_acl};
}

/// Registers the instance's znode. Whenever its data is set, missing fields are filled in from `first`, and an unusable
/// address or port is reported.
void start_instance(const operations& client, const persistent_node_options& node, const service_instance& first,
                    handler<registration> done, const call_options& wait) {
  auto checked = [client, path = node.path, first](std::string data) {
    data = recipes::with_defaults(std::move(data), first);
    if (const auto instance = parse_service_instance(data))
      recipes::report_endpoint(client, discovery_recipe, path, recipes::unusable_endpoint(*instance));
    return data;
  };
  checked(node.data);
  recipes::start_plain_registration(client, node, std::move(done), wait, std::move(checked));
}

result<service_registration> registered(result<registration> kept, service_instance instance) {
  if (!kept) return std::move(kept).error();
  return service_registration(*std::move(kept), std::move(instance));
}

result<name_vector> names_of(result<child_list> found) {
  if (!found && found.error().code() == errc::no_node) return name_vector();
  if (!found) return std::move(found).error();
  std::sort(found->names.begin(), found->names.end());
  return std::move(found->names);
}

result<instance_vector> instances_of(const operations& client, const std::string& directory,
                                     const result<member_list>& found) {
  if (!found) return found.error();
  if (auto readable = recipes::check_readable(client, *found); !readable) return std::move(readable).error();
  auto all = recipes::instance_reader(client, directory).read(*found);
  if (auto why = recipes::nothing_parsed(*found, all.size(), discovery_recipe, directory, "instance"))
    return *std::move(why);
  return all;
}

result<discovered_instance> one_of(const std::string& directory, const std::string& id, result<node> found) {
  if (!found) return std::move(found).error();
  return recipes::instance_of(directory, {id, std::move(found->data), found->stat.czxid, found->stat.mzxid});
}

std::optional<error> why_refuse(const service_provider_options& options) {
  const auto wrong = [](const char* what) { return error(errc::invalid_argument, discovery_recipe, {}, what); };
  if (options.failure_threshold < 1) return wrong("failure_threshold: must be at least 1");
  if (options.down_time < duration::zero()) return wrong("down_time: must not be negative");
  return std::nullopt;
}

/// `done` runs on the client's inner strand, or inside this call.
void begin_provider(const operations& client, const result<std::string>& directory,
                    const service_provider_options& options, handler<service_provider> done, call_options wait) {
  if (!directory) return done(directory.error());
  if (auto invalid = why_refuse(options)) return done(*std::move(invalid));
  if (!wait.timeout) wait.timeout = recipes::default_timeout;
  auto state = std::make_shared<recipes::provider_state>(client, *directory, options);
  auto answer = [state, done = std::move(done)](const result<void>& read) mutable {
    if (!read) return done(read.error());
    done(service_provider(std::move(state)));
  };
  recipes::limit(client, discovery_recipe, std::move(answer), wait,
                 [state](handler<void> read) { state->watch.when_read(std::move(read)); });
}

}  // namespace

// ---- service_registration -------------------------------------------------------------------------------------------

service_registration::service_registration(registration kept, service_instance instance) noexcept
    : registration(std::move(kept)), instance_(std::move(instance)) {}

result<std::string> service_registration::text_of(service_instance changed) const {
  changed.name = instance_.name;
  changed.id = instance_.id;
  changed.type = instance_.type;
  if (changed.address.empty()) changed.address = instance_.address;
  changed.registration_time = instance_.registration_time;
  return to_json(changed);
}

result<void> service_registration::update(service_instance changed, call_options wait) {
  auto text = text_of(std::move(changed));
  if (!text) return std::move(text).error();
  return set_data(*std::move(text), std::move(wait));
}

void service_registration::async_update(service_instance changed, handler<void> done, call_options wait) {
  auto text = text_of(std::move(changed));
  if (!text) return done(std::move(text).error());
  async_set_data(*std::move(text), std::move(done), std::move(wait));
}

// ---- service_discovery ----------------------------------------------------------------------------------------------

service_discovery::service_discovery(operations client, service_discovery_options options)
    : client_(std::move(client)), options_(std::move(options)) {}

result<service_registration> service_discovery::register_service(service_instance instance, call_options wait) {
  auto node = node_of(client_, options_, instance);
  if (!node) return std::move(node).error();
  auto kept = recipes::block_on<registration>(client_, recipes::node_recipe, [&](handler<registration> done) {
    start_instance(client_, *node, instance, std::move(done), wait);
  });
  return registered(std::move(kept), std::move(instance));
}

void service_discovery::async_register_service(service_instance instance, handler<service_registration> done,
                                               call_options wait) {
  auto node = node_of(client_, options_, instance);
  if (!node) return recipes::on_handlers(client_, std::move(done))(std::move(node).error());
  handler<registration> started = [instance, done = std::move(done)](result<registration> kept) mutable {
    done(registered(std::move(kept), std::move(instance)));
  };
  start_instance(client_, *node, instance, recipes::on_handlers(client_, std::move(started)), wait);
}

result<name_vector> service_discovery::services(call_options wait) {
  return names_of(detail::retried_children(client_, options_.base_path, std::move(wait)));
}

void service_discovery::async_services(handler<name_vector> done, call_options wait) {
  detail::async_retried_children(
      client_, options_.base_path,
      [done = std::move(done)](result<child_list> found) mutable { done(names_of(std::move(found))); },
      std::move(wait));
}

result<instance_vector> service_discovery::instances(const std::string& service, call_options wait) {
  const auto directory = child_of(options_.base_path, service);
  if (!directory) return directory.error();
  return instances_of(client_, *directory,
                      recipes::read_members(client_, *directory, recipes::children_are::records, std::move(wait)));
}

void service_discovery::async_instances(const std::string& service, handler<instance_vector> done, call_options wait) {
  const auto directory = child_of(options_.base_path, service);
  if (!directory) return recipes::on_handlers(client_, std::move(done))(directory.error());
  handler<member_list> parse = [client = client_, at = *directory, done = std::move(done)](
                                   const result<member_list>& found) mutable { done(instances_of(client, at, found)); };
  recipes::read_members(client_, *directory, recipes::children_are::records,
                        recipes::on_handlers(client_, std::move(parse)), std::move(wait));
}

result<discovered_instance> service_discovery::instance(const std::string& service, const std::string& id,
                                                        call_options wait) {
  const auto path = path_of(options_, service, id);
  if (!path) return path.error();
  return one_of(std::string(parent_path(*path)), id, detail::retried_get(client_, *path, std::move(wait)));
}

void service_discovery::async_instance(const std::string& service, const std::string& id,
                                       handler<discovered_instance> done, call_options wait) {
  const auto path = path_of(options_, service, id);
  if (!path) return recipes::on_handlers(client_, std::move(done))(path.error());
  detail::async_retried_get(
      client_, *path,
      [at = std::string(parent_path(*path)), id, done = std::move(done)](result<node> found) mutable {
        done(one_of(at, id, std::move(found)));
      },
      std::move(wait));
}

service_view service_discovery::observe(const std::string& service,
                                        unique_function<void(const service_change&)> handler) {
  auto directory = options_.base_path.empty() ? std::string() : join_path(options_.base_path, service);
  return service_view(std::make_shared<recipes::service_watch>(client_, std::move(directory), std::move(handler)));
}

result<service_provider> service_discovery::provide(const std::string& service, service_provider_options options,
                                                    call_options wait) {
  return recipes::bind_call(begin_provider, client_, child_of(options_.base_path, service), options)
      .block<service_provider>(discovery_recipe, wait);
}

void service_discovery::async_provide(const std::string& service, service_provider_options options,
                                      handler<service_provider> done, call_options wait) {
  recipes::bind_call(begin_provider, client_, child_of(options_.base_path, service), options)
      .async(std::move(done), wait);
}

}  // namespace zkr
