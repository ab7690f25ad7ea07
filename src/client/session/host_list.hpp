#pragma once

#include <string>
#include <string_view>

#include "zkrecipes/client_options.hpp"

namespace zkr::detail {

/// `client_options::hosts` in its two parts.
struct host_list {
  std::string servers;  ///< "h1:2181,h2", as transports take it.
  std::string chroot;   ///< "/app", or empty.
};

/// Takes what can mean one thing only: blanks around it, a comma at its end, the same chroot behind every server. Refuses what
/// would leave servers out silently, for two machines with such lists would not share a chroot.
///
/// @par Errors  invalid_argument, with the right form. Names and ports are not looked at.
[[nodiscard]] result<host_list> read_hosts(const client_options& options);

/// Whether `text` contains a URI's option with credentials after a separator, as in `/app&auth=digest:ann:secret`.
[[nodiscard]] bool has_secret_option(std::string_view text);

/// Gives the options one form where there are several: `hosts` has its chroot once, and no duration is longer than what may be
/// added to any time.
void settle(client_options& options);

}  // namespace zkr::detail
