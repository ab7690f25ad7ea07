#include "client/core/default_acl.hpp"

#include <algorithm>

namespace zkr::detail {
namespace {

error missing_default_acl(std::string_view operation) {
  return error(errc::invalid_argument, operation, {},
               "default_acl: a client with credentials must choose the ACL of its new znodes; set "
               "client_options::default_acl, for example to creator_all_acl() or open_acl(). For from_uri, add "
               "default_acl=creator or "
               "open to the URI; only from_env reads ZKR_DEFAULT_ACL");
}

/// Whether the entry authenticates the client. The scheme `ensemble` does not, because it only checks the ensemble's name.
bool gives_identity(const auth_entry& entry) { return entry.scheme != "ensemble"; }

}  // namespace

bool has_credentials(const client_options& options) {
  return std::ranges::any_of(options.auth, gives_identity) || options.login || options.kerberos ||
         (options.tls && !options.tls->certificate_file.empty());
}

std::optional<error> why_refuse_credentials(std::string_view operation, const client_options& options,
                                            const auth_entry& entry) {
  if (!options.default_acl.empty() || !gives_identity(entry)) return std::nullopt;
  return missing_default_acl(operation);
}

result<void> validate_for_connect(const client_options& options) {
  if (auto valid = options.validate(); !valid) return valid;
  if (has_credentials(options) && options.default_acl.empty()) return missing_default_acl("connect");
  return {};
}

}  // namespace zkr::detail
