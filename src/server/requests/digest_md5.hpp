#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/digest_md5.hpp"

// The server side of the SASL mechanism DIGEST-MD5, as Apache ZooKeeper offers it to kazoo and Java clients.
namespace zkr::backend {

using detail::digest_md5_facts;
using detail::digest_md5_response;
using detail::digest_md5_secret;
using detail::random_nonce;
using detail::sasl_realm;

/// Maps user names to secrets.
using sasl_secrets = std::map<std::string, std::string, std::less<>>;

/// The server side of one negotiation: a challenge, one response and the result. A client gets no second attempt.
class digest_md5 {
 public:
  /// @param secrets  Must outlive this object.
  /// @param nonce    Must be new, unguessable and printable, and must not contain quotes.
  digest_md5(const sasl_secrets& secrets, std::string nonce) : secrets_(secrets), nonce_(std::move(nonce)) {}

  /// Returns the token to send back, or nothing if authentication has failed.
  [[nodiscard]] std::optional<std::string> respond(std::string_view token);
  /// The authenticated user, or "" until authentication succeeds.
  [[nodiscard]] const std::string& user() const noexcept { return user_; }

 private:
  enum class step { challenge, response, done };

  [[nodiscard]] std::optional<std::string> judge(std::string_view response);

  const sasl_secrets& secrets_;
  const std::string nonce_;
  std::string user_;
  step next_ = step::challenge;
};

}  // namespace zkr::backend
