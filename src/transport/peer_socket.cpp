#include "transport/peer_socket.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <netdb.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>

namespace zkr::transport {
namespace {

bool leads_to(int fd, const server_address& server) {
  sockaddr_storage peer{};
  socklen_t length = sizeof peer;
  return ::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &length) == 0 &&
         to_server_address(peer, length) == server;
}

/// Returns the descriptor that is connected to the server, or -1 unless there is exactly one.
int only_descriptor_to(const server_address& server) {
  const std::unique_ptr<DIR, int (*)(DIR*)> all(::opendir("/proc/self/fd"), ::closedir);
  if (!all) return -1;
  int found = -1;
  while (const auto* entry = ::readdir(all.get())) {
    if (entry->d_name[0] == '.') continue;
    const int fd = std::atoi(entry->d_name);
    if (!leads_to(fd, server)) continue;
    if (found != -1) return -1;
    found = fd;
  }
  return found;
}

}  // namespace

std::optional<server_address> to_server_address(const sockaddr_storage& of, socklen_t length) {
  if (of.ss_family != AF_INET && of.ss_family != AF_INET6) return std::nullopt;
  char ip[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (::getnameinfo(reinterpret_cast<const sockaddr*>(&of), length, ip, sizeof ip, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return std::nullopt;
  }
  return server_address{ip, static_cast<std::uint16_t>(std::atoi(port))};
}

bool hang_up_on(const server_address& server) noexcept {
  const int fd = only_descriptor_to(server);
  if (fd == -1) return false;
  // Another thread may reuse the descriptor's number at any time. A duplicate stays the same socket.
  const int copy = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (copy == -1) return false;
  const bool done = leads_to(copy, server) && ::shutdown(copy, SHUT_RDWR) == 0;
  ::close(copy);
  return done;
}

}  // namespace zkr::transport
