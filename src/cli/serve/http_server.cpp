// The module zkr_http.so. It is the only file that uses libmicrohttpd, which parses requests and writes responses. This
// file accepts the connections and limits their time, because the library has no deadline for a whole request.

#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <thread>
#include <utility>
#include <vector>

#include "cli/common/http.hpp"
#include "core/descriptor.hpp"

namespace zkr::cli {
namespace {

using detail::descriptor;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr std::size_t worker_count = 8;
constexpr std::size_t max_body_bytes = std::size_t{64} << 10U;
constexpr std::size_t max_header_bytes = std::size_t{80} << 10U;
constexpr milliseconds transfer_timeout{5000};
constexpr milliseconds accept_retry_delay{100};
constexpr milliseconds forever{-1};

struct socket_address {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;

  sockaddr* get() noexcept { return reinterpret_cast<sockaddr*>(&storage); }
  /// The port has the same position in an IPv6 address.
  [[nodiscard]] int port() const noexcept { return ntohs(reinterpret_cast<const sockaddr_in*>(&storage)->sin_port); }
  std::string host() {
    std::array<char, NI_MAXHOST> text{};
    return ::getnameinfo(get(), size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0 ? text.data() : "";
  }
};

/// Waits until `source` is readable or the timeout has passed. Returns false if `stop` is readable.
bool wait_unless_stopped(int source, const detail::descriptor& stop, milliseconds timeout) {
  std::array<pollfd, 2> both{{{source, POLLIN, 0}, {stop.get(), POLLIN, 0}}};
  ::poll(both.data(), both.size(), static_cast<int>(timeout.count()));
  return both[1].revents == 0;
}

http_answer body_too_large() { return {.status = 413, .body = "{\"error\":\"the request body is too large\"}\n"}; }

/// One request and its response. The library's callbacks run inside run(), on the caller's thread.
class exchange {
 public:
  exchange(const http_handler& handler, const http_gate& gate) : handler_(handler), gate_(gate) {}

  /// Takes ownership of `socket`.
  void run(int socket, socket_address peer, const detail::descriptor& stop) {
    request_.address = peer.host();
    // Version 1.0 is stricter than 0.9 by default. For example, it rejects a request without the header Host.
    const std::unique_ptr<MHD_Daemon, decltype(&MHD_stop_daemon)> daemon(
        MHD_start_daemon(MHD_USE_NO_LISTEN_SOCKET | MHD_USE_EPOLL, 0, nullptr, nullptr, &on_request, this,
                         MHD_OPTION_CONNECTION_MEMORY_LIMIT, max_header_bytes, MHD_OPTION_STRICT_FOR_CLIENT, -1,
                         MHD_OPTION_END),
        &MHD_stop_daemon);
    if (!daemon) {
      ::close(socket);
      return;
    }
    if (MHD_add_connection(daemon.get(), socket, peer.get(), peer.size) != MHD_YES) return;  // it has closed the socket
    const int events = MHD_get_daemon_info(daemon.get(), MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    restart_timeout();
    while (steady_clock::now() < deadline_ && MHD_run(daemon.get()) == MHD_YES &&
           MHD_get_daemon_info(daemon.get(), MHD_DAEMON_INFO_CURRENT_CONNECTIONS)->num_connections > 0) {
      if (is_large_) restart_timeout();
      MHD_UNSIGNED_LONG_LONG next_run = 0;
      const bool has_work = MHD_get_timeout(daemon.get(), &next_run) == MHD_YES && next_run == 0;
      const auto left = std::chrono::ceil<milliseconds>(deadline_ - steady_clock::now());
      if (!wait_unless_stopped(events, stop, has_work || left.count() < 0 ? milliseconds(0) : left)) return;
    }
  }

 private:
  /// The library calls this after the headers, for each piece of the body, and at the end of the request.
  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* path, const char* method,
                               const char* /*version*/, const char* data, std::size_t* size, void** /*state*/) try {
    auto& one = *static_cast<exchange*>(self);
    if (one.request_.method.empty()) return one.take_headers(connection, method, path);
    if (*size == 0) return one.respond(connection, one.has_too_much() ? body_too_large() : one.handler_(one.request_));
    // No response is possible in the middle of a body, so the rest of an oversized one is read and discarded.
    if (!one.has_too_much()) one.request_.body.append(data, *size);
    *size = 0;
    return MHD_YES;
  } catch (const std::exception&) {
    return MHD_NO;  // closes the connection
  }

  static MHD_Result on_parameter(void* self, MHD_ValueKind /*kind*/, const char* name, const char* value) {
    static_cast<exchange*>(self)->request_.parameters.emplace(name, value == nullptr ? "" : value);
    return MHD_YES;
  }

  MHD_Result take_headers(MHD_Connection* connection, const char* method, const char* path) {
    const auto header = [connection](const char* name) {
      const char* const value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
      return value == nullptr ? "" : value;
    };
    request_.method = method;
    request_.path = path;
    request_.authorization = header("Authorization");
    MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, &on_parameter, this);
    if (std::strtoull(header("Content-Length"), nullptr, 10) <= max_body_bytes) return MHD_YES;
    if (auto refusal = gate_ ? gate_(request_) : body_too_large()) return respond(connection, *std::move(refusal));
    is_large_ = true;
    return MHD_YES;
  }

  MHD_Result respond(MHD_Connection* connection, http_answer answer) {
    answer_ = std::move(answer);
    answer_.headers["Content-Type"] = answer_.type;
    answer_.headers["Connection"] = "close";
    is_large_ = answer_.large;
    restart_timeout();
    const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
        MHD_create_response_from_buffer(answer_.body.size(), answer_.body.data(), MHD_RESPMEM_PERSISTENT),
        &MHD_destroy_response);
    if (!response) return MHD_NO;
    for (const auto& [name, value] : answer_.headers)
      MHD_add_response_header(response.get(), name.c_str(), value.c_str());
    return MHD_queue_response(connection, static_cast<unsigned>(answer_.status), response.get());
  }

  [[nodiscard]] bool has_too_much() const noexcept { return !is_large_ && request_.body.size() > max_body_bytes; }
  void restart_timeout() noexcept { deadline_ = steady_clock::now() + transfer_timeout; }

  const http_handler& handler_;
  const http_gate& gate_;
  http_request request_;
  http_answer answer_;
  steady_clock::time_point deadline_;
  bool is_large_ = false;  ///< The transfer may have any size, and may last for as long as it makes progress.
};

detail::descriptor listen_on(const std::string& address, int port) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &wanted, &found) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, &::freeaddrinfo);
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    detail::descriptor socket(::socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    const int on = 1;
    const int off = 0;
    ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (one->ai_family == AF_INET6) ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (::bind(socket.get(), one->ai_addr, one->ai_addrlen) == 0 && ::listen(socket.get(), SOMAXCONN) == 0)
      return socket;
  }
  return {};
}

/// Each worker serves one connection at a time. Further connections wait in the kernel's queue.
class bounded_server final : public http_server {
 public:
  bounded_server(http_handler handler, http_gate gate) : handler_(std::move(handler)), gate_(std::move(gate)) {}
  bounded_server(const bounded_server&) = delete;
  bounded_server& operator=(const bounded_server&) = delete;
  ~bounded_server() override {
    ::eventfd_write(stop_.get(), 1);
    for (auto& worker : workers_) worker.join();
  }

  bool open(const std::string& address, int port) {
    listener_ = listen_on(address, port);
    if (!stop_ || !listener_ || ::getsockname(listener_.get(), address_.get(), &address_.size) != 0) return false;
    while (workers_.size() < worker_count) workers_.emplace_back([this] { serve(); });
    return true;
  }

  [[nodiscard]] int port() const noexcept override { return address_.port(); }

 private:
  void serve() const {
    while (wait_unless_stopped(listener_.get(), stop_, forever)) {
      socket_address peer;
      const int socket = ::accept4(listener_.get(), peer.get(), &peer.size, SOCK_CLOEXEC | SOCK_NONBLOCK);
      if (socket >= 0) {
        exchange(handler_, gate_).run(socket, peer, stop_);
      } else if (errno != EAGAIN) {  // for example, the process has no descriptors left
        wait_unless_stopped(-1, stop_, accept_retry_delay);
      }
    }
  }

  const http_handler handler_;
  const http_gate gate_;
  const detail::descriptor stop_{::eventfd(0, EFD_CLOEXEC)};
  detail::descriptor listener_;
  socket_address address_;
  std::vector<std::thread> workers_;
};

}  // namespace
}  // namespace zkr::cli

zkr::cli::http_server* zkr_open_http(const std::string& address, int port, const zkr::cli::http_handler& answer,
                                     const zkr::cli::http_gate& gate) {
  auto made = std::make_unique<zkr::cli::bounded_server>(answer, gate);
  return made->open(address, port) ? made.release() : nullptr;
}
