#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/run/holder.hpp"

// What `zkr lock --schedule`, `zkr lock --once-per` and `zkr cron` have in common.
namespace zkr::cli {

struct job_arguments {
  std::string expression = {};
  std::optional<duration> once_per = {};
  std::string zone = {};  ///< Empty for this host's time zone.
  scheduled_job_options options = {};
  std::vector<std::string> given = {};  ///< The names of the options of add_job_options() that the user gave.
};

/// Adds --time-zone, --missed, --attempts and so on. The help shows the values of `into.options` as the defaults.
void add_job_options(CLI::App& command, job_arguments& into);

/// Configures `settings` to run the job. Its path, ID and ACL must be set already.
/// @par Errors  those of job_schedule::parse() and check_zones_of_cron().
[[nodiscard]] result<void> set_job(holder_settings& settings, const job_arguments& given, recipes::job_wait how);

}  // namespace zkr::cli
