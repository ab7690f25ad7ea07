#include "transport/option_check.hpp"

#include <climits>

#include "zkrecipes/path.hpp"

namespace zkr::transport {

result<std::vector<server_name>> check_options(const transport_options& options) {
  const auto timeout = std::chrono::duration_cast<std::chrono::milliseconds>(options.session_timeout);
  // libzookeeper accepts zero and less, and then spins. The protocol has a 32-bit field.
  if (timeout.count() < 1 || timeout.count() > INT_MAX) {
    return error(errc::invalid_argument, "connect", {}, "the session timeout must be between 1 ms and 24 days");
  }
  if (!options.chroot.empty() && (!check_path(options.chroot) || options.chroot == "/")) {
    return error(errc::invalid_path, "connect", options.chroot, "a chroot must be a valid path other than /");
  }
  return parse_hosts(options.hosts);
}

}  // namespace zkr::transport
