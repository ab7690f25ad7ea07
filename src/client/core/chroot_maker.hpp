#pragma once

#include <string>

#include "transport/transport.hpp"
#include "zkrecipes/client_options.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::detail {

/// Creates the znodes of a chroot with a second client. `options.hosts` must have no chroot.
void make_chroot(client_options options, const transport::factory& make_transport, std::string chroot,
                 handler<void> done);

}  // namespace zkr::detail
