#pragma once

/// @file
/// Service discovery that is compatible with Curator's `curator-x-discovery`.
///
/// See docs/recipes/service_discovery.md.

#include <memory>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/registration.hpp"
#include "zkrecipes/recipes/service_instance.hpp"
#include "zkrecipes/recipes/service_provider.hpp"

namespace zkr {

/// Keeps a service instance registered. Destroying it unregisters the instance.
///
/// Use update() to change the instance. The inherited registration::set_data() would replace the whole JSON document.
class [[nodiscard]] service_registration : public registration {
 public:
  /// Creates an empty registration.
  service_registration() noexcept = default;
  /// Takes over another registration and leaves it empty.
  service_registration(service_registration&&) noexcept = default;
  /// Ends this registration as the destructor does, and takes over the other one.
  service_registration& operator=(service_registration&&) noexcept = default;
  /// Combines a registration with its instance. The library calls this constructor; applications do not need it.
  service_registration(registration kept, service_instance instance) noexcept;

  /// Returns the instance as it was first registered, including its ID, address and registration time.
  [[nodiscard]] const service_instance& instance() const noexcept ZKRECIPES_LIFETIME_BOUND { return instance_; }

  /// Changes the published instance, now and whenever its znode is recreated. The name, ID, type and registration time
  /// keep their original values, and so does the address if `changed` has none.
  ///
  /// @par Errors
  /// The errors of registration::set_data(), and `invalid_argument` if the instance cannot be serialized.
  result<void> update(service_instance changed, call_options wait = {});
  /// Asynchronous form of update(). `done` runs on the client's executor.
  void async_update(service_instance changed, handler<void> done, call_options wait = {});

 private:
  [[nodiscard]] result<std::string> text_of(service_instance changed) const;

  service_instance instance_;
};

/// Options for service_discovery.
struct service_discovery_options {
  /// The parent znode of all services. It is Curator's base path. Each instance is a child of its service. A missing
  /// base path is created as a persistent znode. So is a missing service, which therefore keeps its ACL without
  /// instances. If the name of a service changes with each run, create its znode as a container first.
  std::string base_path;
  rival_node rival = rival_node::wait;  ///< What a registration does if another session already has the instance ID.
  acl_list acl = {};  ///< ACL for the instances' znodes. If it is empty, client_options::default_acl is used.
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// Registers service instances and looks them up, using the znode layout and JSON format of Curator's service
/// discovery.
///
/// An instance keeps its znode across reconnects, and is registered again after session expiry. It never replaces the
/// ephemeral instance of another process. See docs/recipes/service_discovery.md.
///
/// @par Thread safety
/// All member functions are thread-safe.
class service_discovery {
 public:
  /// Creates a handle for the services under a base path. The constructor does not contact the server.
  service_discovery(operations client, service_discovery_options options);

  /// Registers an instance, and keeps it registered until the result is destroyed. It behaves like
  /// persistent_node::start().
  ///
  /// An endpoint that no client can connect to, such as port 0, is published, and reported to
  /// observer::on_background_error().
  ///
  /// The znode of a `permanent` or `fixed` instance survives a crash and has no owner. All processes that register its
  /// ID maintain it, and the first one to unregister deletes it.
  ///
  /// `zkr overview` shows a warning for an instance with port 0.
  ///
  /// @par Errors
  /// - `invalid_path`: the name or the ID is not a valid znode name.
  /// - `invalid_argument`: the type is `dynamic_sequential`, or the instance cannot be serialized.
  /// - The errors of persistent_node::start().
  [[nodiscard]] result<service_registration> register_service(service_instance instance, call_options wait = {});
  /// Asynchronous form of register_service(). `done` runs on the client's executor.
  void async_register_service(service_instance instance, handler<service_registration> done, call_options wait = {});

  /// Reads the sorted names of all services, including those without instances. The result comes from the connected
  /// server and may be stale.
  ///
  /// @param wait Timeout (default: client_options::operation_timeout) and stop token.
  /// @par Errors
  /// `timed_out`, `cancelled`, `closed`, `no_auth`, `session_lost`, `invalid_path`, `would_deadlock`.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<std::vector<std::string>> services(call_options wait = {});
  /// Asynchronous form of services(). `done` runs on the client's executor.
  void async_services(handler<std::vector<std::string>> done, call_options wait = {});

  /// Reads all instances of a service, including disabled ones. Invalid znodes are reported and left out, as in a
  /// service_list. If no znode is valid, the call fails with `data_inconsistency`. Timeouts and other errors are those of membership::members().
  ///
  /// If there are instances and this client may read none of them, the call fails with `no_auth`. If it may read only some,
  /// the call returns those, and reports the problem to the client's observer, or on standard error if there is none.
  [[nodiscard]] result<std::vector<discovered_instance>> instances(const std::string& service, call_options wait = {});
  /// Asynchronous form of instances(). `done` runs on the client's executor.
  void async_instances(const std::string& service, handler<std::vector<discovered_instance>> done,
                       call_options wait = {});

  /// Reads one instance.
  ///
  /// @par Errors
  /// - `no_node`: the instance does not exist.
  /// - `data_inconsistency`: the znode does not hold a valid instance.
  /// - The errors of services().
  [[nodiscard]] result<discovered_instance> instance(const std::string& service, const std::string& id,
                                                     call_options wait = {});
  /// Asynchronous form of instance(). `done` runs on the client's executor.
  void async_instance(const std::string& service, const std::string& id, handler<discovered_instance> done,
                      call_options wait = {});

  /// Keeps a local copy of a service's instances, and reports those that join, leave, restart or change. It works like
  /// membership::observe(). The handler runs on the client's executor and may be empty.
  [[nodiscard]] service_view observe(const std::string& service,
                                     unique_function<void(const service_change&)> handler = {});

  /// Creates a provider that picks among the instances of a service. The call returns when the instances have been read
  /// once, even if there are none. The default timeout is 15 s. See service_list::problem for unreadable instances.
  ///
  /// @par Errors
  /// - `invalid_argument`: an option is invalid. The message names it.
  /// - `timed_out`, `cancelled`, `closed`, `no_auth`, `invalid_path`, `would_deadlock`.
  /// - `invalid_state`: the session was resumed and has not been adopted (see client::adopt_session()).
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<service_provider> provide(const std::string& service, service_provider_options options = {},
                                                 call_options wait = {});
  /// Asynchronous form of provide(). `done` runs on the client's executor.
  void async_provide(const std::string& service, service_provider_options options, handler<service_provider> done,
                     call_options wait = {});

 private:
  operations client_;
  service_discovery_options options_;
};

}  // namespace zkr
