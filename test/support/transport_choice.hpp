#pragma once

#include <cstdlib>
#include <string_view>
#include <vector>

#include "zkrecipes/client_options.hpp"

namespace zkr::testing {

/// Whether this run's clients speak the protocol themselves.
inline bool native_transport() {
  const char* const chosen = std::getenv("ZKRECIPES_TRANSPORT");
  return chosen == nullptr || std::string_view(chosen) != "libzookeeper";
}

/// Returns the transports that this build has.
inline std::vector<client_transport> client_transports() {
#ifdef ZKRECIPES_TEST_WITHOUT_LIBZOOKEEPER
  return {client_transport::native};
#else
  return {client_transport::native, client_transport::libzookeeper};
#endif
}

}  // namespace zkr::testing
