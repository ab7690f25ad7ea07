#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

// The computations of the SASL mechanism DIGEST-MD5 (RFC 2831) that client and server share, as Apache
// ZooKeeper uses it.
namespace zkr::detail {

/// The only realm. Apache's server and its clients have it built in.
inline constexpr std::string_view sasl_realm = "zk-sasl-md5";
/// The only digest-uri.
inline constexpr std::string_view sasl_uri = "zookeeper/zk-sasl-md5";

/// Returns the 16-byte hash of user, realm and password, which is stored instead of the password.
[[nodiscard]] std::string digest_md5_secret(std::string_view user, std::string_view realm, std::string_view password);

/// The inputs of a response, other than the secret.
struct digest_md5_facts {
  std::string nonce;
  std::string client_nonce;
  std::string uri;
  std::optional<std::string> authorisation = std::nullopt;
};

/// Computes the response of RFC 2831 2.1.2.1, with qop "auth" and a nonce count of 1. `verb` is "AUTHENTICATE" for the
/// client's response, and "" for the server's.
[[nodiscard]] std::string digest_md5_response(std::string_view secret, const digest_md5_facts& facts,
                                              std::string_view verb);

/// Maps lower-case keys to values.
using directives = std::map<std::string, std::string, std::less<>>;
/// Parses `key=value, key="value"`. Returns nothing if the text is malformed.
[[nodiscard]] std::optional<directives> read_directives(std::string_view text);

/// A nonce from the system's source of randomness.
[[nodiscard]] std::string random_nonce();

}  // namespace zkr::detail
