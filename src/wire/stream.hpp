#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "wire/ending.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr::wire {

/// The certificate that expires first in a chain of certificates.
struct certificate_expiry {
  std::string subject;
  std::int64_t expires = 0;  ///< In seconds since 1970.
};

/// A bidirectional byte stream that hides the socket. The server's listener and the client's session both use it, so
/// that both can run on a simulated network.
///
/// Reads and writes never block. `when_readable` and `when_writable` signal when to try again. Unlike an asynchronous
/// read into a buffer, this lets ten thousand idle connections share one buffer.
///
/// Use a stream on one thread. Handlers run on that thread, but never inside the call that registered them. As an
/// exception, any thread may write to a client's stream, one at a time.
class stream {
 public:
  using handler = unique_function<void()>;

  /// The result of a read or write. If `bytes` is 0 and `over` is false, the call would have blocked.
  struct progress {
    std::size_t bytes = 0;
    bool over = false;  ///< The peer has closed the connection, or the connection has failed.
  };

  virtual ~stream() = default;

  /// Calls `then` once, when `read` would return bytes or the end of the stream. Only one handler may be pending.
  virtual void when_readable(handler then) = 0;
  virtual void when_writable(handler then) = 0;
  [[nodiscard]] virtual progress read(char* into, std::size_t size) = 0;
  [[nodiscard]] virtual progress write(std::string_view bytes) = 0;
  /// Whether the connection has ended and no byte is left to read. The call may consume a byte, so close the stream
  /// afterwards.
  [[nodiscard]] virtual bool peer_has_closed() {
    char first = 0;
    return read(&first, 1).over;
  }
  /// Returns why the connection has ended, after a read or write has reported that.
  [[nodiscard]] virtual ending end_reason() const { return {}; }
  /// The subject of the peer's certificate, in the form that x509 ACLs use, or "" if there is none.
  [[nodiscard]] virtual std::string peer_subject() const { return {}; }
  /// The first certificate to expire in the peer's chain, including the CA, even if the chain was rejected. Unset without TLS.
  [[nodiscard]] virtual std::optional<certificate_expiry> peer_expiry() const { return std::nullopt; }
  /// When the chain that this end presents expires. Unset if there is none.
  [[nodiscard]] virtual std::optional<certificate_expiry> own_expiry() const { return std::nullopt; }
  /// Closes the connection and drops pending handlers. Written bytes are still delivered if the network allows it.
  virtual void close() = 0;

 protected:
  stream() = default;
  stream(const stream&) = default;
  stream& operator=(const stream&) = default;
};

struct endpoint {
  std::string address;  ///< A numeric IP address.
  std::uint16_t port = 0;
};

/// Accepts incoming connections.
class acceptor {
 public:
  /// A null stream means that the connection could not be accepted. Try again later.
  using handler = unique_function<void(std::shared_ptr<stream>, endpoint)>;

  /// Stops listening, and drops a pending handler.
  virtual ~acceptor() = default;
  /// Calls `then` once, with the next connection. Only one handler may be pending.
  virtual void accept(handler then) = 0;
  [[nodiscard]] virtual endpoint local() const = 0;

 protected:
  acceptor() = default;
  acceptor(const acceptor&) = default;
  acceptor& operator=(const acceptor&) = default;
};

}  // namespace zkr::wire
