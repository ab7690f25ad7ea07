#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>

#include "core/servers/published_config.hpp"
#include "server/config/properties.hpp"

namespace zkr::testing {

/// The configuration files of an Apache ZooKeeper server. With `reconfigEnabled`, the server moves the `server.N` lines
/// from zoo.cfg to a dynamic configuration file, whose name ends in the version of the configuration.
struct member_config {
  std::string text;          ///< The content of zoo.cfg.
  std::string dynamic_text;  ///< The content of the dynamic configuration file. Empty if there is none, or it is lost.
  backend::properties settings;
  detail::published_config quorum;  ///< The `server.N` lines of either file.

  [[nodiscard]] static member_config parse(std::string text, std::string dynamic_text);

  /// Returns the value of a key in zoo.cfg, or an empty string.
  [[nodiscard]] std::string value(std::string_view key) const;
  /// Returns the value of a key in zoo.cfg, or 0 if it is not a port number.
  [[nodiscard]] std::uint16_t port(std::string_view key) const;
  [[nodiscard]] std::filesystem::path dynamic_file() const { return value("dynamicConfigFile"); }
};

/// The configurations of the servers on this host, by the numbers of their directories.
using member_configs = std::map<std::size_t, member_config>;

}  // namespace zkr::testing
