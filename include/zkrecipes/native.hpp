#pragma once

/// @file
/// A shorthand for connecting with the native transport.

#include "zkrecipes/client.hpp"

namespace zkr {

/// Calls client::connect() with client_options::transport set to client_transport::native, regardless of the
/// environment. Errors and blocking are the same as for that function.
[[nodiscard]] result<client> connect_natively(client_options options, call_options wait = {});
/// Asynchronous form of connect_natively(). See client::async_connect().
void async_connect_natively(client_options options, handler<client> done, call_options wait = {});

}  // namespace zkr
