#include "cli/transfer/end_options.hpp"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "cli/common/exit_status.hpp"
#include "cli/common/identity.hpp"
#include "cli/common/text.hpp"
#include "core/ascii.hpp"

namespace zkr::cli {

end_options::end_options(std::string end) : end_(std::move(end)), prefix_("ZKR_" + detail::ascii_upper(end_) + "_") {
  originals_.set_help_flag();
  add_identity_options(originals_, given_);
}

void end_options::add_to(CLI::App& command) {
  const std::string upper = detail::ascii_upper(end_);
  const std::string group = "TLS and authentication for " + upper + " only";
  for (CLI::Option* original : originals_.get_options()) {
    const std::string& name = original->get_lnames().front();
    const std::string own_name = fmt::format("--{}-{}", end_, name);
    const std::string meaning = fmt::format("Like the global option --{}, but only for {}", name, upper);
    const auto forward = [original](const std::vector<std::string>& values) {
      original->add_result(values);
      original->run_callback();
    };
    CLI::Option* option = nullptr;
    if (original->get_items_expected_max() == 0) {
      option = command.add_flag_callback(
          own_name, [forward] { forward({"true"}); }, meaning);
    } else {
      option = command.add_option_function<std::vector<std::string>>(own_name, forward, meaning)
                   ->expected(1)
                   ->allow_extra_args(false)
                   ->multi_option_policy(original->get_multi_option_policy())
                   ->type_name(original->get_type_name());
    }
    option->group(group);
    if (const std::string variable = original->get_envname(); !variable.empty()) {
      option->envname(prefix_ + variable.substr(variable.find('_') + 1));
    }
  }
  command
      .add_flag("--" + end_ + "-no-tls", no_tls_, "Connect to " + upper + " without TLS, despite the global options")
      ->group(group);
  command.add_flag("--" + end_ + "-no-auth", no_auth_, "Do not send the global credentials to " + upper)->group(group);
}

int end_options::apply(connection_settings& settings, const location& where) {
  if (const int status = prepare_identity(given_, prefix_); status != exit_status::ok) return status;
  const bool has_credentials = !given_.auth.empty() || given_.login || given_.kerberos;
  const char* const conflict = no_tls_ && given_.tls         ? "-no-tls cannot be combined with TLS settings"
                               : no_auth_ && has_credentials ? "-no-auth cannot be combined with credentials"
                               : !given_.password_file.empty() && !given_.login ? "-password-file needs a user name"
                                                                                : nullptr;
  if (conflict != nullptr)
    return exit_with(exit_status::usage, "--{}{} for {}", end_, conflict, detail::ascii_upper(end_));
  if (no_tls_ || given_.tls) settings.tls = given_.tls;
  const bool replaces_credentials = no_auth_ || has_credentials;
  if (replaces_credentials) settings.kerberos = given_.kerberos;
  if (!replaces_credentials && is_on_servers(where, settings)) return exit_status::ok;
  if (!has_credentials)
    note_identity_option(fmt::format("--{}-auth or --{}-login for {} (which gets no global credentials)", end_, end_,
                                     detail::ascii_upper(end_)));
  settings.other.auth.clear();  // from a zk:// URI
  settings.other.login.reset();
  settings.auth = given_.auth;
  settings.login = given_.login;
  return exit_status::ok;
}

}  // namespace zkr::cli
