#include "client/core/default_acl.hpp"

namespace zkr::detail {
namespace {

error missing_default_acl(std::string_view operation) {
  return error(errc::invalid_argument, operation, {},
               "default_acl: a client with credentials must choose the ACL of its new znodes; set "
               "client_options::default_acl, for example to creator_all_acl() or open_acl(). For from_uri, add "
               "default_acl=creator or "
               "open to the URI; only from_env reads ZKR_DEFAULT_ACL");
}

}  // namespace

std::optional<error> why_refuse_credentials(std::string_view operation, const client_options& options,
                                            const auth_entry& entry) {
  // The scheme ensemble only checks the name of the ensemble, and gives the client no identity.
  if (!options.default_acl.empty() || entry.scheme == "ensemble") return std::nullopt;
  return missing_default_acl(operation);
}

result<void> validate_for_connect(const client_options& options) {
  if (auto valid = options.validate(); !valid) return valid;
  for (const auto& entry : options.auth) {
    if (auto refused = why_refuse_credentials("connect", options, entry)) return *std::move(refused);
  }
  const bool has_identity =
      options.login || options.kerberos || (options.tls && !options.tls->certificate_file.empty());
  if (has_identity && options.default_acl.empty()) return missing_default_acl("connect");
  return {};
}

}  // namespace zkr::detail
