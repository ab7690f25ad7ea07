#pragma once

#include <string_view>

#include "transport/transport.hpp"

namespace zkr::transport {

/// Returns the size of a request's header and body, without the length prefix.
[[nodiscard]] std::size_t frame_bytes(const wire::request& of, std::size_t chroot_bytes);

/// Checks whether a request is safe to pass to libzookeeper, whose own checks are insufficient. One bad path in a
/// transaction causes a double free, and a container in a transaction aborts the process when the reply arrives.
///
/// @return ok; invalid_path, too_large, invalid_argument, or unsupported for a request that the library cannot send.
[[nodiscard]] errc check_request(const wire::request& of, watch_mode watch, std::string_view chroot,
                                 std::size_t largest_frame_bytes);

}  // namespace zkr::transport
