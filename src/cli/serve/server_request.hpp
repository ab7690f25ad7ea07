#pragma once

#include <atomic>
#include <map>
#include <string>
#include <vector>

#include "server/config/zoo_cfg.hpp"
#include "server/requests/event_log.hpp"

namespace zkr::cli {

/// The command-line options of `zkr server`.
struct server_request {
  struct setting {
    std::string key;
    std::string value;
    std::string option;
  };
  std::string file;
  std::vector<setting> settings;
  bool print = false;
  bool faults = false;
  log_level log_from = log_level::info;
};

/// Merges the configuration file and the options. The options take precedence.
///
/// @par Errors  invalid_argument: `detail` says what is wrong, and where. io_error: a file cannot be read; the reason
///              is printed on standard error.
[[nodiscard]] result<backend::configuration> read_settings(const server_request& asked);

/// The current settings of a running server.
class settings_in_force {
 public:
  explicit settings_in_force(const backend::configuration& from);
  /// Reloads the configuration file, and applies the settings that can change at run time. One log line lists the
  /// changes, or says why nothing has changed. Without a configuration file, only the file of SASL users is reloaded.
  void reload(const server_request& asked, server& running, backend::event_log& log);
  /// This function is thread-safe.
  [[nodiscard]] bool requires_sasl() const noexcept { return requires_sasl_; }

 private:
  void reload_users(server& running, backend::event_log& log) const;

  server_options initial_;
  std::map<std::string, std::string, std::less<>> lines_;  ///< The settings as lines of a zoo.cfg, by key.
  std::atomic<bool> requires_sasl_;
};

}  // namespace zkr::cli
