#pragma once

#include <deque>
#include <string>
#include <string_view>

#include "wire/messages.hpp"

namespace zkr::transport {

/// A request with the chroot prepended to each path. Its views point into this object and into the original request's
/// data.
class rooted_request {
 public:
  rooted_request(const wire::request& of, std::string_view chroot);
  [[nodiscard]] const wire::request& get() const noexcept { return request_; }

 private:
  std::deque<std::string> paths_;
  wire::request request_;
};

/// Removes the chroot from a server's path. A path outside the chroot stays as it is.
[[nodiscard]] std::string_view without_chroot(std::string_view path, std::string_view chroot) noexcept;
/// Removes the chroot from all paths in a reply.
void remove_chroot(wire::reply& from, std::string_view chroot) noexcept;

}  // namespace zkr::transport
