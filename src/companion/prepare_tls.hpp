#pragma once

#include "zkrecipes/security_options.hpp"

namespace zkr::companion {

/// Makes OpenSSL build its tables of algorithms in advance. Building them after the client's crash would take a third
/// of the failover time. It does nothing in a build without TLS.
void prepare_tls(tls_options files);

}  // namespace zkr::companion
