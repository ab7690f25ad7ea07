#pragma once

#include <memory>
#include <string>

#include "wire/sasl.hpp"

namespace zkr::kerberos {

/// The wire::kerberos_factory that uses the system's GSSAPI library.
[[nodiscard]] std::unique_ptr<wire::sasl_login> make_login(const kerberos_options& who, const std::string& server);

}  // namespace zkr::kerberos
