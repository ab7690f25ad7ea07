#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "zkrecipes/server.hpp"

namespace zkr::backend {

/// The settings of the HTTP admin port, from Apache's keys admin.*.
struct admin_settings {
  std::optional<bool> enabled = {};  ///< If unset, the admin port is enabled when a port is configured.
  bool port_named = false;
  std::uint16_t port = 8080;  ///< 0 selects a free port.
  std::string address = "127.0.0.1";
  std::string command_url = "/commands";
  bool allows_snapshot = true;
  bool allows_restore = true;

  [[nodiscard]] bool on() const noexcept { return enabled.value_or(port_named); }
};

/// The settings of TLS, from Apache's keys ssl.*.
struct secure_settings {
  std::optional<std::uint16_t> port = {};
  std::string address = {};  ///< If empty, the address of the plaintext port is used.
  std::string key_store = {};
  std::string key_type = {};
  std::string password = {};
  std::string password_file = {};
  std::string trust_store = {};
  std::string trust_type = {};
  client_certificates certificates = client_certificates::demanded;
  bool revocation = false;  ///< Whether revoked certificates must be rejected.
  // The server does not support the following settings. They are stored so that it can refuse to start TLS if one of them
  // asks for a restriction that it cannot enforce.
  std::string cipher_suites = {};
  std::string protocol = {};
  std::string enabled_protocols = {};
  std::string auth_provider = {};
  bool checks_client_hosts = false;
};

/// Everything that a configuration can set: the server's options, and the other settings of Apache's
/// configuration files.
struct server_settings {
  server_options server;
  admin_settings admin;
  secure_settings secure;

  bool words_named = false;             ///< Whether the list of four-letter commands is not the default.
  bool make_folders = true;             ///< Whether to create missing data directories, instead of failing.
  std::int64_t pre_alloc_kib = 65'536;  ///< Accepted but ignored, because logs are not preallocated.
  /// With 0, old snapshots and logs are kept forever. Any other value purges them after each new snapshot.
  std::chrono::milliseconds purge_interval = std::chrono::hours(1);
};

}  // namespace zkr::backend
