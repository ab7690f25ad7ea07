#pragma once

#include <utility>

#include "zkrecipes/client.hpp"

namespace zkr {

/// Connects with the native transport, whichever transport the test run has chosen.
inline result<client> connect_natively(client_options options, call_options wait = {}) {
  options.transport = client_transport::native;
  return client::connect(std::move(options), std::move(wait));
}

}  // namespace zkr
