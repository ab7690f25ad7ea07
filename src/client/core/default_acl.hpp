#pragma once

#include <optional>
#include <string_view>

#include "zkrecipes/client_options.hpp"

// A client with credentials must set client_options::default_acl, because no default is safe. The open ACL would leak its
// data, and creator_all_acl() would lock out its peers. The client checks this as soon as it gets credentials, because a
// standby may not create its first znode until a failover.
namespace zkr::detail {

/// Whether the options give the client an identity other than its address.
[[nodiscard]] bool has_credentials(const client_options& options);

/// Returns an error if the options lack the ACL that these credentials require.
[[nodiscard]] std::optional<error> why_refuse_credentials(std::string_view operation, const client_options& options,
                                                          const auth_entry& entry);

/// Checks the options as connect() does. client_options::validate() accepts a missing `default_acl`, because a program may
/// add it to the result of from_uri() or from_env().
[[nodiscard]] result<void> validate_for_connect(const client_options& options);

}  // namespace zkr::detail
