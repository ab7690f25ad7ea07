#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "transport/resolver.hpp"

// Whether an address that a server has published is of any use on this host.
namespace zkr::transport {

/// Whether a numeric address is 0.0.0.0 or ::, which a server binds to in order to listen on all of its addresses.
[[nodiscard]] bool is_wildcard_address(const std::string& ip);
/// Whether a numeric address is in 127.0.0.0/8 or is ::1.
[[nodiscard]] bool is_loopback_address(const std::string& ip);

/// Returns the addresses that accept a TCP connection within `limit`. It tries all at once, sends nothing, and blocks.
[[nodiscard]] std::vector<server_address> reachable_among(const std::vector<server_address>& addresses,
                                                          std::chrono::milliseconds limit);

}  // namespace zkr::transport
