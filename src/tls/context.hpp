#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <vector>

#include "wire/tls.hpp"

namespace zkr::tls {

struct deleter {
  void operator()(SSL_CTX* one) const noexcept { SSL_CTX_free(one); }
  void operator()(SSL* one) const noexcept { SSL_free(one); }
  void operator()(BIO* one) const noexcept { BIO_free(one); }
  void operator()(X509* one) const noexcept { X509_free(one); }
  void operator()(X509_STORE_CTX* one) const noexcept { X509_STORE_CTX_free(one); }
  void operator()(EVP_PKEY* one) const noexcept { EVP_PKEY_free(one); }
};
template <typename T>
using owned = std::unique_ptr<T, deleter>;

/// Returns OpenSSL's message for its last error, and clears the error queue.
[[nodiscard]] std::string last_error();

/// The SSL_CTX for the files of a TLS setup. It is rebuilt when one of the files has changed.
class context {
 public:
  explicit context(const wire::tls_setup& how) : how_(how) {}

  /// Creates the SSL object for a connection. On failure, it returns null, and `problem` names the file and its fault.
  [[nodiscard]] owned<SSL> open(std::string& problem);
  [[nodiscard]] const wire::tls_setup& setup() const noexcept { return how_; }

 private:
  struct stamp {
    std::string file;
    std::int64_t changed = 0;
    std::int64_t size = 0;
    bool operator==(const stamp&) const = default;
  };

  [[nodiscard]] std::vector<stamp> look_at_files() const;
  [[nodiscard]] owned<SSL_CTX> read_files(std::string& problem) const;

  const wire::tls_setup how_;
  owned<SSL_CTX> made_;
  std::vector<stamp> made_of_;
};

}  // namespace zkr::tls
