#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"
#include "cli/run/health_check.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/service_instance.hpp"

namespace zkr::cli {

/// The settings of `zkr register`.
struct register_settings {
  std::string path;  ///< The znode, or the base path if there is a service.
  std::string data;  ///< The znode's data, if there is no service.
  std::optional<service_instance> service;
  health_check_settings check;
  rival_node rival = rival_node::wait;
  acl_list acl;                      ///< For the znode and for the parents that have to be created.
  std::vector<std::string> command;  ///< If it is empty, the tool stays registered until a signal arrives.
};

/// Registers, and maintains the registration while the command runs. @return the tool's exit status.
int run_register(const connection_settings& connection, const register_settings& settings,
                 const inherited_signals& signals);

}  // namespace zkr::cli
