#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/client_options.hpp"

// The packets that a client exchanges with its companion process. See docs/design/companion.md.
namespace zkr::detail {

/// Everything that the companion needs to close a session. Each packet replaces the previous one.
struct companion_instructions {
  /// Only `hosts` (without a chroot), `session_timeout`, `close_on_crash_delay` and the credentials are transferred.
  client_options options;
  std::string server = {};      ///< The server that the client last connected to. It is empty if it is not known.
  std::int64_t session_id = 0;  ///< 0 until the client has a session.
  session_ticket::password password = {};
};

/// The start of the only packet that the companion sends, which reports that it is ready. A list of features follows
/// this text. A release that changes the format of any packet must change the number in this text.
inline constexpr std::string_view companion_greeting = "zkr-companion 1";
inline constexpr std::string_view companion_has_tls = " tls";
inline constexpr std::string_view companion_has_kerberos = " kerberos";
/// The client's last packet. The companion exits without closing the session.
inline constexpr std::string_view companion_dismissal = "exit";

[[nodiscard]] std::string encode_instructions(const companion_instructions& instructions);
/// Returns nothing if the packet is malformed.
[[nodiscard]] std::optional<companion_instructions> decode_instructions(std::string_view packet);

}  // namespace zkr::detail
