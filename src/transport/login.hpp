#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "wire/sasl.hpp"

namespace zkr::transport {

/// The client's side of one SASL DIGEST-MD5 authentication. It produces the tokens and the result, and does no I/O.
class login final : public wire::sasl_login {
 public:
  using step = wire::sasl_step;

  /// @param nonce  must be unique and unpredictable.
  login(const login_options& who, std::string nonce) : who_(who), nonce_(std::move(nonce)) {}

  [[nodiscard]] step begin() override { return {step::kind::send, {}}; }
  [[nodiscard]] step take(errc code, std::optional<std::string_view> token) override;

 private:
  [[nodiscard]] step answer(std::string_view challenge);

  const login_options who_;
  const std::string nonce_;
  std::string expected_;  // the server's proof that it knows the password too
};

}  // namespace zkr::transport
