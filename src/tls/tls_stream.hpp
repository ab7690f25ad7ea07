#pragma once

#include "wire/tls.hpp"

namespace zkr::tls {

/// Creates the TLS wrapper. OpenSSL works on memory buffers, and the underlying stream does the I/O, so event loops
/// need no change.
[[nodiscard]] std::shared_ptr<wire::tls_wrapper> make_wrapper(const wire::tls_setup& how, scheduler& clock);

}  // namespace zkr::tls
