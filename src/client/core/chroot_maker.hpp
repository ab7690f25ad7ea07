#pragma once

#include "transport/transport.hpp"
#include "zkrecipes/client_options.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::detail {

class client_core;

/// Creates the chroot of `first` with a second client, whose `options.hosts` has no chroot. `done` is called once, when the second
/// client has ended. That client ends early if `first` is closed.
/// @param needed The permissions that `options.default_acl` must give to the client, in addition to CREATE.
void make_chroot(client_core& first, client_options options, const transport::factory& make_transport,
                 std::int32_t needed, handler<void> done);

}  // namespace zkr::detail
