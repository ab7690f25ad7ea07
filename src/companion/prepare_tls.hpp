#pragma once

#include "zkrecipes/security_options.hpp"

namespace zkr::companion {

/// Makes OpenSSL build its tables of algorithms now, because that would take a third of the time of a failover. It does
/// nothing in a build without TLS.
void prepare_tls(tls_options files);

}  // namespace zkr::companion
