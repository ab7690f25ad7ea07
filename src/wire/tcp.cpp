#include "wire/tcp.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <mutex>
#include <system_error>
#include <utility>

#include "core/fork.hpp"

namespace zkr::wire {
namespace {

using asio::ip::tcp;

/// A socket or an acceptor whose descriptor is opened outside Asio, because Asio's own descriptors would survive fork and
/// exec.
template <typename Socket>
class local_socket : public Socket {
 public:
  using Socket::Socket;
  local_socket(local_socket&&) noexcept = default;
  ~local_socket() { close(); }

  /// Takes over the descriptor `opened`. If `opened` is empty, the function returns errno.
  std::error_code adopt(const tcp& protocol, detail::local_descriptor opened) {
    if (!opened) return {errno, std::system_category()};
    owned_ = std::move(opened);
    std::error_code failed;
    this->assign(protocol, owned_.get(), failed);
    if (!failed) this->non_blocking(true, failed);
    return failed;
  }

  std::error_code open(const tcp& protocol) {
    const auto create = [&protocol] { return ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC, 0); };
    return adopt(protocol, detail::local_descriptor::from(create));
  }

  void close() {
    std::error_code ignored;
    if (this->is_open()) this->release(ignored);
    owned_.reset();
  }

  [[nodiscard]] int native_handle() const noexcept { return owned_.get(); }

 private:
  detail::local_descriptor owned_;
};

using connection_socket = local_socket<tcp::socket>;
using listening_socket = local_socket<tcp::acceptor>;

class tcp_stream final : public stream, public std::enable_shared_from_this<tcp_stream> {
 public:
  explicit tcp_stream(connection_socket socket) : socket_(std::move(socket)) {}
  ~tcp_stream() override { tcp_stream::close(); }
  tcp_stream(const tcp_stream&) = delete;
  tcp_stream& operator=(const tcp_stream&) = delete;

  void connect(const endpoint& to) {
    std::error_code failed;
    const auto ip = asio::ip::make_address(to.address, failed);
    const tcp::endpoint at(ip, to.port);
    if (!failed) failed = socket_.open(at.protocol());
    if (failed) {
      problem_ = failed.value();
      return;
    }
    std::error_code ignored;
    socket_.set_option(tcp::no_delay(true), ignored);
    if (::connect(socket_.native_handle(), at.data(), static_cast<socklen_t>(at.size())) != 0 && errno != EINPROGRESS) {
      problem_ = errno;
    }
  }

  void when_readable(handler then) override {
    reading_ = true;
    wait(tcp::socket::wait_read, std::move(then));
  }
  void when_writable(handler then) override { wait(tcp::socket::wait_write, std::move(then)); }

  progress read(char* into, std::size_t size) override {
    const auto got = problem_ == 0 ? ::recv(socket_.native_handle(), into, size, MSG_DONTWAIT) : -1;
    if (got > 0) return {static_cast<std::size_t>(got), false};
    return {0, got == 0 || problem_ != 0 || is_over(errno)};
  }

  progress write(std::string_view bytes) override {
    const std::scoped_lock lock(writing_);
    std::size_t sent = 0;
    while (open_ && problem_ == 0 && sent < bytes.size()) {
      const auto now = ::send(socket_.native_handle(), bytes.data() + sent, bytes.size() - sent, MSG_NOSIGNAL);
      if (now >= 0) {
        sent += static_cast<std::size_t>(now);
      } else if (!is_over(errno)) {
        return {sent, false};
      }
    }
    return {sent, sent < bytes.size()};
  }

  void close() override {
    const std::scoped_lock lock(writing_);
    if (!std::exchange(open_, false)) return;
    ::shutdown(socket_.native_handle(), SHUT_WR);
    // Discard the unread bytes, because the kernel would otherwise send a reset, which can overtake the last reply.
    // MSG_TRUNC avoids the copy (see tcp(7)), so a client that sends garbage takes little time from other clients. Memory
    // checkers do not know that flag, so the call gets a real buffer.
    std::array<char, std::size_t{32} << 10U> unread;
    (void)::recv(socket_.native_handle(), unread.data(), unread.size(), MSG_TRUNC | MSG_DONTWAIT);
    socket_.close();
  }

  [[nodiscard]] ending end_reason() const override {
    const int problem = problem_;
    return problem == 0 ? stream::end_reason() : ending_of(problem);
  }

 private:
  void wait(tcp::socket::wait_type what, handler then) {
    auto when_open = [self = shared_from_this(), what, then = std::move(then)](const std::error_code& = {}) mutable {
      if (!self->open_) return;
      if (what == tcp::socket::wait_read) {
        self->reading_ = false;
      } else {
        self->stop_polling_for_writes();
      }
      then();  // the next read or write reports any error
    };
    if (problem_ != 0) return asio::post(socket_.get_executor(), std::move(when_open));
    socket_.async_wait(what, std::move(when_open));
  }

  // After one wait for writability, Asio keeps polling the socket for that event, which causes a needless wakeup after every
  // read. Registering the socket with Asio again stops that polling.
  void stop_polling_for_writes() {
    if (reading_ || problem_ != 0) return;
    const std::scoped_lock lock(writing_);
    std::error_code failed;
    const auto at = socket_.local_endpoint(failed);
    if (!failed) socket_.assign(at.protocol(), socket_.release(), failed);
    if (failed) problem_ = failed.value();
  }

  // Keeps only the first error, because it is the cause of the later ones.
  bool is_over(int problem) noexcept {
    if (problem == EAGAIN || problem == EINTR) return false;
    int none = 0;
    problem_.compare_exchange_strong(none, problem);
    return true;
  }

  connection_socket socket_;
  std::atomic<int> problem_{0};  // an errno
  std::mutex writing_;           // held while the socket is written to or closed
  bool open_ = true;             // written only by the loop's thread, with `writing_` held
  bool reading_ = false;         // a `when_readable` handler is pending
};

endpoint to_endpoint(const tcp::endpoint& from) {
  // Report an IPv4 client of a dual-stack socket with the same address as on an IPv4 socket.
  const auto address = from.address();
  if (address.is_v6() && address.to_v6().is_v4_mapped()) {
    return {asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string(), from.port()};
  }
  return {address.to_string(), from.port()};
}

class tcp_acceptor final : public acceptor {
 public:
  explicit tcp_acceptor(listening_socket from) : shared_(std::make_shared<state>(std::move(from))) {}
  ~tcp_acceptor() override {
    shared_->open = false;
    shared_->socket.close();
  }
  tcp_acceptor(const tcp_acceptor&) = delete;
  tcp_acceptor& operator=(const tcp_acceptor&) = delete;

  void accept(handler then) override { accept_on(shared_, std::move(then)); }
  [[nodiscard]] endpoint local() const override { return to_endpoint(shared_->socket.local_endpoint()); }

 private:
  struct state {
    explicit state(listening_socket from) : socket(std::move(from)) {}
    listening_socket socket;
    bool open = true;
  };

  static void accept_on(const std::shared_ptr<state>& on, handler then) {
    asio::post(on->socket.get_executor(), [on, then = std::move(then)]() mutable {
      if (!on->open) return;
      tcp::endpoint peer;
      auto size = static_cast<socklen_t>(peer.capacity());
      connection_socket socket(on->socket.get_executor());
      auto fd = detail::local_descriptor::from(
          [&] { return ::accept4(on->socket.native_handle(), peer.data(), &size, SOCK_CLOEXEC); });
      // Retry immediately if the peer has already disconnected.
      if (!fd && (errno == ECONNABORTED || errno == EPROTO || errno == EINTR)) return accept_on(on, std::move(then));
      if (!fd && errno == EAGAIN) {
        return on->socket.async_wait(
            tcp::acceptor::wait_read,
            [on, then = std::move(then)](const std::error_code&) mutable { accept_on(on, std::move(then)); });
      }
      if (socket.adopt(peer.protocol(), std::move(fd))) return then(nullptr, {});
      std::error_code ignored;
      socket.set_option(tcp::no_delay(true), ignored);
      then(std::make_shared<tcp_stream>(std::move(socket)), to_endpoint(peer));
    });
  }

  std::shared_ptr<state> shared_;
};

}  // namespace

std::shared_ptr<stream> connect_tcp(detail::event_loop& loop, const endpoint& to) {
  auto made = std::make_shared<tcp_stream>(connection_socket(loop.context()));
  made->connect(to);
  return made;
}

result<std::unique_ptr<acceptor>> listen_tcp(detail::event_loop& loop, const endpoint& at) {
  const auto where = at.address + ":" + std::to_string(at.port);
  std::error_code failed;
  const auto ip = asio::ip::make_address(at.address, failed);
  if (failed)
    return error(errc::resolve_failed, "listen", where, "the address must be a numeric IP address, such as 127.0.0.1");
  const tcp::endpoint here(ip, at.port);
  listening_socket listening(loop.context());
  failed = listening.open(here.protocol());
  if (!failed) listening.set_option(tcp::acceptor::reuse_address(true), failed);
  if (!failed) listening.bind(here, failed);
  if (!failed) listening.listen(tcp::acceptor::max_listen_connections, failed);
  if (failed) return error(errc::io_error, "listen", where, failed.message());
  return std::unique_ptr<acceptor>(std::make_unique<tcp_acceptor>(std::move(listening)));
}

}  // namespace zkr::wire
