#include "cli/common/identity.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "cli/common/exit_status.hpp"
#include "cli/common/module.hpp"
#include "cli/common/read_file.hpp"
#include "cli/common/text.hpp"
#include "core/ascii.hpp"
#include "wire/sasl.hpp"
#include "wire/tls.hpp"

namespace zkr::cli {
namespace {

tls_options& tls_of(connection_settings& with) {
  if (!with.tls) with.tls.emplace();
  return *with.tls;
}

kerberos_options& kerberos_of(connection_settings& with) {
  if (!with.kerberos) with.kerberos.emplace();
  return *with.kerberos;
}

int reject_identity(const std::string& why) { return exit_with(exit_status::failure, "{}", why); }

/// Returns an option's name for a prefix of environment variables, such as --source-auth for ZKR_SOURCE_ and "auth".
std::string option_for(const std::string& prefix, const char* name) {
  std::string end = detail::ascii_lower(prefix.substr(prefix.find('_') + 1));
  if (!end.empty()) end.back() = '-';
  return "--" + end + name;
}

/// Reads the password from the file, the environment or the terminal. It never comes from the command line, which every
/// user of the host can read.
std::optional<std::string> read_password(const connection_settings& with, const std::string& prefix) {
  if (!with.password_file.empty()) {
    auto text = read_text_file(with.password_file);
    if (text) text->erase(std::min(text->find('\n'), text->size()));
    return text;
  }
  for (const char* const variable : {"PASSWORD", "LOGIN_PASSWORD"}) {
    if (const char* const given = std::getenv((prefix + variable).c_str())) return std::string(given);
  }
  const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC);
  if (terminal < 0) {
    reject_identity("no password was given for " + printable(with.login->user) +
                    ", and there is no terminal to prompt on; use " + option_for(prefix, "password-file") + " or set " +
                    prefix + "PASSWORD");
    return std::nullopt;
  }
  ::close(terminal);
  const char* const typed = ::getpass(fmt::format("Password for {}: ", printable(with.login->user)).c_str());
  return typed == nullptr ? std::nullopt : std::optional<std::string>(typed);
}

}  // namespace

int load_tls() {
  const auto found = find_in_module("zkr_tls.so", "zkr_tls");
  if (!found) return reject_identity("TLS is not available: " + printable(found.error().detail()));
  wire::provide_tls(reinterpret_cast<wire::tls_factory (*)()>(*found)());
  return exit_status::ok;
}

namespace {

int load_kerberos() {
  const auto found = find_in_module("zkr_kerberos.so", "zkr_kerberos");
  if (!found) return reject_identity("Kerberos is not available: " + printable(found.error().detail()));
  wire::provide_kerberos(reinterpret_cast<wire::kerberos_factory (*)()>(*found)());
  return exit_status::ok;
}

}  // namespace

void add_identity_options(CLI::App& app, connection_settings& with) {
  constexpr const char* group = "TLS and authentication";
  const auto add_text = [&](const char* name, const char* type, const char* variable, auto take, const char* meaning) {
    app.add_option_function<std::string>(name, take, meaning)->envname(variable)->type_name(type)->group(group);
  };
  app.add_flag_callback(
         "--tls", [&with] { tls_of(with); }, "Connect with TLS and trust the CA certificates of this system")
      ->envname("ZKR_TLS")
      ->group(group);
  add_text(
      "--cacert", "FILE", "ZKR_TLS_CA_FILE",
      [&with](const std::string& path) {
        std::error_code none;
        (std::filesystem::is_directory(path, none) ? tls_of(with).ca_folder : tls_of(with).ca_file) = path;
      },
      "Connect with TLS and trust the CA certificates in this file or directory");
  add_text(
      "--cert", "FILE", "ZKR_TLS_CERTIFICATE_FILE",
      [&with](const std::string& path) { tls_of(with).certificate_file = path; },
      "Connect with TLS and present this client certificate (PEM)");
  add_text(
      "--key", "FILE", "ZKR_TLS_KEY_FILE", [&with](const std::string& path) { tls_of(with).key_file = path; },
      "Private key of the client certificate (default: read from the --cert file).\n"
      "If the key is encrypted, put its password in ZKR_TLS_KEY_PASSWORD");
  app.add_option("--auth", with.auth,
                 "Authenticate for ACL checks, for example with digest:USER:PASSWORD.\n"
                 "Prefer ZKR_AUTH, because ps shows this option until zkr has started.\n"
                 "You can repeat this option, and ZKR_AUTH adds one more identity")
      ->type_name("SCHEME:CREDENTIALS")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->group(group);
  add_text(
      "--login", "USER", "ZKR_LOGIN_USER",
      [&with](const std::string& user) { with.login = login_options{.user = user}; },
      "Authenticate as USER with SASL DIGEST-MD5.\n"
      "The password comes from --password-file, from ZKR_PASSWORD or from a prompt");
  app.add_option("--password-file", with.password_file, "Read the password for --login from the first line of FILE")
      ->type_name("FILE")
      ->group(group);
  app.add_flag_callback(
         "--kerberos", [&with] { kerberos_of(with); },
         "Authenticate with Kerberos, using the tickets obtained by kinit")
      ->envname("ZKR_KERBEROS")
      ->group(group);
  add_text(
      "--keytab", "FILE", "ZKR_KERBEROS_KEYTAB", [&with](const std::string& path) { kerberos_of(with).keytab = path; },
      "Authenticate with Kerberos, using the keys in this keytab");
  add_text(
      "--principal", "NAME", "ZKR_KERBEROS_PRINCIPAL",
      [&with](const std::string& who) { kerberos_of(with).principal = who; },
      "Authenticate with Kerberos as the principal NAME");
  add_text(
      "--kerberos-service", "SERVICE[/HOST]", "ZKR_KERBEROS_SERVICE",
      [&with](const std::string& of) { kerberos_of(with).service = of; },
      "Kerberos service principal of the servers\n"
      "(default: zookeeper/HOST, where HOST is the name of each server in --servers)");
}

int prepare_identity(connection_settings& with, const std::string& prefix) {
  if (const char* const user = std::getenv((prefix + "AUTH").c_str())) with.auth.emplace_back(user);
  for (const std::string& one : with.auth) {
    if (const auto colon = one.find(':'); colon == 0 || colon == std::string::npos) {
      return exit_with(exit_status::usage,
                       "{} and {}AUTH must have the form SCHEME:CREDENTIALS, such as digest:USER:PASSWORD",
                       option_for(prefix, "auth"), prefix);
    }
  }
  if (!with.auth.empty() || !with.other.auth.empty()) note_identity_option(prefix + "AUTH");
  if (with.login || with.other.login) note_identity_option(option_for(prefix, "login"));
  if (with.kerberos) note_identity_option(option_for(prefix, "principal"));
  if (with.login) {
    auto password = read_password(with, prefix);
    if (!password) return exit_status::failure;
    if (password->empty()) return reject_identity("the password for " + printable(with.login->user) + " is empty");
    with.login->password = *std::move(password);
  }
  if (with.kerberos) {
    if (with.login) return reject_identity("--login cannot be combined with Kerberos; choose one way to authenticate");
    if (const int status = load_kerberos(); status != exit_status::ok) return status;
  }
  if (!with.tls) return exit_status::ok;
  if (const char* const password = std::getenv((prefix + "TLS_KEY_PASSWORD").c_str()))
    with.tls->key_password = password;
  return load_tls();
}

}  // namespace zkr::cli
