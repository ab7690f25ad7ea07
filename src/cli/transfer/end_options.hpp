#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "cli/common/connection.hpp"
#include "cli/transfer/location.hpp"

namespace zkr::cli {

/// The TLS and authentication options for one end of a copy. Each global option such as --cert gets a counterpart such as
/// --source-cert. The object must stay at its address while the parser is in use.
class end_options {
 public:
  /// @param end  "source" or "target".
  explicit end_options(std::string end);
  end_options(const end_options&) = delete;
  end_options& operator=(const end_options&) = delete;

  void add_to(CLI::App& command);

  /// Applies the options to a copy of the global settings. Any TLS option of this end replaces all global TLS settings, and
  /// any credential replaces all global credentials. A global password goes only to the servers of --servers, so that no
  /// secret reaches an ensemble for which it was not meant.
  /// @return an exit status. Standard error gives the reason for a failure.
  [[nodiscard]] int apply(connection_settings& settings, const location& where);

 private:
  std::string end_;
  std::string prefix_;  ///< The prefix of the environment variables, such as "ZKR_SOURCE_".
  connection_settings given_;
  CLI::App originals_;  ///< Holds the global options, bound to `given_`.
  bool no_tls_ = false;
  bool no_auth_ = false;
};

}  // namespace zkr::cli
