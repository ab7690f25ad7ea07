#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <stdexcept>
#include <string>

namespace zkr::testing {

/// A TCP port of 127.0.0.1 that is bound but not listening, so the kernel refuses connections to it and gives it to no
/// other socket that asks for a free port. A server with SO_REUSEADDR can still listen on it.
class reserved_port {
 public:
  reserved_port() {
    const int on = 1;
    ::setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    auto* const raw = reinterpret_cast<sockaddr*>(&at);
    if (::bind(fd_, raw, size) != 0 || ::getsockname(fd_, raw, &size) != 0) throw std::runtime_error("no free port");
    port_ = ntohs(at.sin_port);
  }
  ~reserved_port() { ::close(fd_); }
  reserved_port(const reserved_port&) = delete;
  reserved_port& operator=(const reserved_port&) = delete;

  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  /// Makes the kernel accept connections, on which nobody answers.
  void listen() const { ::listen(fd_, 64); }
  /// Returns whether a connection is waiting to be accepted.
  [[nodiscard]] bool somebody_waits() const {
    pollfd one{fd_, POLLIN, 0};
    return ::poll(&one, 1, 0) == 1;
  }
  [[nodiscard]] int descriptor() const noexcept { return fd_; }

 private:
  int fd_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::uint16_t port_ = 0;
};

}  // namespace zkr::testing
