#include "companion/prepare_tls.hpp"

#ifdef ZKRECIPES_COMPANION_HAS_TLS
#include "tls/context.hpp"
#endif

namespace zkr::companion {

void prepare_tls([[maybe_unused]] tls_options files) {
#ifdef ZKRECIPES_COMPANION_HAS_TLS
  // A bundle of CA certificates would fragment the heap. A directory is not read until a certificate is verified.
  files.ca_file.clear();
  files.ca_folder.assign(1, '/');
  std::string ignored;
  (void)tls::context({.is = wire::tls_setup::role::client, .files = std::move(files)}).open(ignored);
#endif
}

}  // namespace zkr::companion
