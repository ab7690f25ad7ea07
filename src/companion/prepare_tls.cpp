#include "companion/prepare_tls.hpp"

#ifdef ZKRECIPES_COMPANION_HAS_TLS
#include "tls/context.hpp"
#endif

namespace zkr::companion {

void prepare_tls([[maybe_unused]] tls_options files) {
#ifdef ZKRECIPES_COMPANION_HAS_TLS
  // Load no CA certificates, because a bundle of them would fragment the heap. Name a CA directory instead, which
  // OpenSSL does not read until it verifies a certificate.
  files.ca_file.clear();
  files.ca_folder.assign(1, '/');
  std::string ignored;
  (void)tls::context({.is = wire::tls_setup::role::client, .files = std::move(files)}).open(ignored);
#endif
}

}  // namespace zkr::companion
