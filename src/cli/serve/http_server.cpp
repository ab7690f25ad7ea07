// The module zkr_http.so. It is the only file that uses libmicrohttpd.

#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <utility>

#include "cli/common/http.hpp"

namespace zkr::cli {
namespace {

constexpr unsigned max_connections = 128;
constexpr unsigned idle_timeout_seconds = 5;
constexpr std::size_t max_body_bytes = std::size_t{64} << 10U;
constexpr std::size_t max_header_bytes = std::size_t{80} << 10U;

std::string peer_of(MHD_Connection* connection) {
  const sockaddr* const peer = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
  const socklen_t size = peer->sa_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  std::array<char, NI_MAXHOST> text{};
  return ::getnameinfo(peer, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0 ? text.data() : "";
}

http_answer body_too_large() { return {.status = 413, .body = "{\"error\":\"the request body is too large\"}\n"}; }

/// One request and its response. Only the thread of its connection uses it.
class exchange {
 public:
  exchange(const http_handler& handler, const http_gate& gate) : handler_(handler), gate_(gate) {}

  /// Takes the headers, a piece of the body, or the end of the request.
  MHD_Result take(MHD_Connection* connection, const char* method, const char* path, const char* data,
                  std::size_t& size) {
    if (request_.method.empty()) return take_headers(connection, method, path);
    if (size == 0) return respond(connection, has_too_much() ? body_too_large() : handler_(request_));
    // No response is possible in the middle of a body, so the rest of an oversized one is read and discarded.
    if (!has_too_much()) request_.body.append(data, size);
    size = 0;
    return MHD_YES;
  }

 private:
  static MHD_Result on_parameter(void* self, MHD_ValueKind /*kind*/, const char* name, const char* value) {
    static_cast<exchange*>(self)->request_.parameters.emplace(name, value == nullptr ? "" : value);
    return MHD_YES;
  }

  MHD_Result take_headers(MHD_Connection* connection, const char* method, const char* path) {
    const auto header = [connection](const char* name) {
      const char* const value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
      return value == nullptr ? "" : value;
    };
    request_.address = peer_of(connection);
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
    const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
        MHD_create_response_from_buffer(answer_.body.size(), answer_.body.data(), MHD_RESPMEM_PERSISTENT),
        &MHD_destroy_response);
    if (!response) return MHD_NO;
    for (const auto& [name, value] : answer_.headers)
      MHD_add_response_header(response.get(), name.c_str(), value.c_str());
    return MHD_queue_response(connection, static_cast<unsigned>(answer_.status), response.get());
  }

  [[nodiscard]] bool has_too_much() const noexcept { return !is_large_ && request_.body.size() > max_body_bytes; }

  const http_handler& handler_;
  const http_gate& gate_;
  http_request request_;
  http_answer answer_;
  bool is_large_ = false;  ///< The request is allowed a body of any size.
};

/// Each connection has its own thread, because a handler may block. The library opens its descriptors with close-on-exec,
/// and its threads inherit the signal mask of the thread that calls `open`.
class threaded_server final : public http_server {
 public:
  threaded_server(http_handler handler, http_gate gate) : handler_(std::move(handler)), gate_(std::move(gate)) {}

  bool open(const std::string& address, int port) {
    addrinfo wanted{};
    wanted.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &wanted, &found) != 0) return false;
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, &::freeaddrinfo);
    for (const addrinfo* one = found; one != nullptr && !daemon_; one = one->ai_next) {
      unsigned flags = MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC;
      if (one->ai_family == AF_INET6) flags |= MHD_USE_DUAL_STACK;
      // Turn off strict parsing, which libmicrohttpd has by default since 1.0. It would reject a request without a Host header.
      daemon_.reset(MHD_start_daemon(
          flags, static_cast<std::uint16_t>(port), nullptr, nullptr, &on_request, this, MHD_OPTION_SOCK_ADDR,
          one->ai_addr, MHD_OPTION_NOTIFY_COMPLETED, &on_completed, nullptr, MHD_OPTION_CONNECTION_LIMIT,
          max_connections, MHD_OPTION_CONNECTION_TIMEOUT, idle_timeout_seconds, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
          max_header_bytes, MHD_OPTION_STRICT_FOR_CLIENT, -1, MHD_OPTION_END));
    }
    return daemon_ != nullptr;
  }

  [[nodiscard]] int port() const noexcept override {
    return MHD_get_daemon_info(daemon_.get(), MHD_DAEMON_INFO_BIND_PORT)->port;
  }

 private:
  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* path, const char* method,
                               const char* /*version*/, const char* data, std::size_t* size, void** state) try {
    const auto& server = *static_cast<const threaded_server*>(self);
    if (*state == nullptr) *state = std::make_unique<exchange>(server.handler_, server.gate_).release();
    return static_cast<exchange*>(*state)->take(connection, method, path, data, *size);
  } catch (const std::exception&) {
    return MHD_NO;  // closes the connection
  }

  static void on_completed(void* /*self*/, MHD_Connection* /*connection*/, void** state,
                           MHD_RequestTerminationCode /*why*/) {
    const std::unique_ptr<exchange> finished(static_cast<exchange*>(std::exchange(*state, nullptr)));
  }

  const http_handler handler_;
  const http_gate gate_;
  std::unique_ptr<MHD_Daemon, decltype(&MHD_stop_daemon)> daemon_{nullptr, &MHD_stop_daemon};
};

}  // namespace
}  // namespace zkr::cli

zkr::cli::http_server* zkr_open_http(const std::string& address, int port, const zkr::cli::http_handler& answer,
                                     const zkr::cli::http_gate& gate) {
  auto made = std::make_unique<zkr::cli::threaded_server>(answer, gate);
  return made->open(address, port) ? made.release() : nullptr;
}
