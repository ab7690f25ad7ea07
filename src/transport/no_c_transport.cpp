// This file replaces the libzookeeper transport in a build without libzookeeper-mt.

#include "transport/c_transport.hpp"

namespace zkr::transport {

factory find_c_transport() { return {}; }

}  // namespace zkr::transport
