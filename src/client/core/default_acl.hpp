#pragma once

#include <optional>
#include <string_view>

#include "zkrecipes/client_options.hpp"

// A client with credentials must set client_options::default_acl, because no default is safe. The open ACL would leak its
// data, and creator_all_acl() would lock out its peers. The client checks the option as soon as it gets credentials. A check
// at the first create could come too late, because a standby may create nothing until a failover.
namespace zkr::detail {

/// Whether the options give the client an identity other than its address.
[[nodiscard]] bool has_credentials(const client_options& options);

/// Returns an error if the options lack the ACL that these credentials require.
[[nodiscard]] std::optional<error> why_refuse_credentials(std::string_view operation, const client_options& options,
                                                          const auth_entry& entry);

/// Checks the options as connect() does, which includes that credentials come with a `default_acl`. client_options::validate()
/// omits that check, because a program may still set `default_acl` after from_uri() or from_env().
[[nodiscard]] result<void> validate_for_connect(const client_options& options);

}  // namespace zkr::detail
