#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/errc.hpp"
#include "zkrecipes/security_options.hpp"

// A login by SASL, as a client has it. Kerberos brings a large library along, and is a component of its own, as TLS is.
namespace zkr::wire {

/// What an answer leads to.
struct sasl_step {
  enum class kind {
    send,     ///< The next token.
    done,     ///< The server knows us.
    refused,  ///< The server does not want us, or is none that we want.
    unready,  ///< We have nothing to show: no ticket, or one that has ended.
    later,    ///< Whoever gives tickets does not answer.
  };
  kind is = kind::refused;
  std::string text;  ///< The token; or why not.
};

/// The client's side of one login. One call follows the other.
class sasl_login {
 public:
  virtual ~sasl_login() = default;
  [[nodiscard]] virtual sasl_step begin() = 0;
  /// @param code, token  the server's answer to what was sent. Without a token, the call does not block.
  [[nodiscard]] virtual sasl_step take(errc code, std::optional<std::string_view> token) = 0;

 protected:
  sasl_login() = default;
  sasl_login(const sasl_login&) = default;
  sasl_login& operator=(const sasl_login&) = default;
};

/// Makes a login at the server with a name. Its calls may block for half a minute and more: never on a thread that others need.
using kerberos_factory = std::unique_ptr<sasl_login> (*)(const kerberos_options& who, const std::string& server);

/// Null where the component is not there.
[[nodiscard]] kerberos_factory find_kerberos() noexcept;
/// Called by the component, or by who has loaded it.
void provide_kerberos(kerberos_factory how) noexcept;

}  // namespace zkr::wire
