#pragma once

#include <string>

namespace zkr::cli {

/// A new certificate authority (CA) and two certificates that it has signed, all in PEM format.
struct ensemble_certificates {
  std::string ca_certificate;
  std::string ca_key;
  std::string server;  ///< The certificate and the private key for servers on 127.0.0.1.
  std::string client;  ///< The certificate and the private key for a client.
};

/// The type of `zkr_create_certificates` in the module zkr_tls.so. It returns null, or OpenSSL's reason for a failure.
using certificate_creator = const char* (*)(ensemble_certificates& into);

}  // namespace zkr::cli
