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

/// Splits `hosts` into the servers and the chroot. It tolerates surrounding spaces, a trailing comma, and the same
/// chroot after every server. It rejects a string such as "h1:2181/app,h2:2181", in which a server would silently
/// become part of the chroot. Clients that list their servers in different orders would then work in different chroots.
///
/// @par Errors  invalid_argument, whose message shows the correct form. Host names and ports are not checked.
[[nodiscard]] result<host_list> read_hosts(const client_options& options);

/// Whether `text` contains a URI's option with credentials after a separator, as in `/app&auth=digest:ann:secret`.
[[nodiscard]] bool has_secret_option(std::string_view text);

/// Normalizes the options: `hosts` gets its chroot only once, and durations are capped so that adding them to a time
/// cannot overflow.
void normalize(client_options& options);

}  // namespace zkr::detail
