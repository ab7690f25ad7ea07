#pragma once

#include <poll.h>

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/descriptor.hpp"
#include "core/event_loop.hpp"
#include "wire/tls.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::testing {

/// A stream on a connected, non-blocking socket. Its owner polls the socket, so the stream never calls a handler.
class polled_stream final : public wire::stream {
 public:
  explicit polled_stream(detail::descriptor socket) : socket_(std::move(socket)) {}

  [[nodiscard]] int socket() const noexcept { return socket_.get(); }
  /// Whether the socket has not taken all written bytes yet. Call `flush()` when it is writable.
  [[nodiscard]] bool has_unsent() const noexcept { return !unsent_.empty(); }
  void flush();
  /// Whether the connection has ended with an error, and not in an orderly way.
  [[nodiscard]] bool failed() const noexcept { return error_ != 0; }

  void when_readable(handler /*then*/) override {}
  void when_writable(handler /*then*/) override {}
  [[nodiscard]] progress read(char* into, std::size_t size) override;
  /// Always takes all bytes.
  [[nodiscard]] progress write(std::string_view bytes) override;
  [[nodiscard]] wire::ending end_reason() const override;
  void close() override { socket_.reset(); }

 private:
  detail::descriptor socket_;
  std::string unsent_;
  int error_ = 0;  ///< An errno value.
};

/// A client's TLS settings for queries. Share one object among all queries, so that the files are read only once.
///
/// @par Thread safety
/// `wrap()` is thread-safe.
class query_tls {
 public:
  explicit query_tls(const tls_options& options);

  /// Starts TLS with the server `host`. Returns null if the TLS component is neither linked nor loaded.
  [[nodiscard]] std::shared_ptr<wire::stream> wrap(std::shared_ptr<polled_stream> plain, const std::string& host);

 private:
  /// The TLS stream requires an event loop for handlers and partial writes. A query has neither, so the loop is never used.
  detail::event_loop unused_loop_;
  std::mutex mutex_;
  std::shared_ptr<wire::tls_wrapper> wrapper_;  // guarded by mutex_
};

struct query_target {
  std::vector<std::string> addresses;  ///< Numeric addresses, which are tried in this order.
  std::uint16_t port = 0;
  std::string problem = {};  ///< Why `addresses` is empty. Every reply gets this text as its `problem`.
  std::string host = {};     ///< The name or address as the user gave it. The server's certificate must match it.
  std::shared_ptr<query_tls> tls = nullptr;  ///< If set, the commands are sent inside TLS.
};

/// A server's reply to a four-letter command.
struct four_letter_reply {
  std::string text;
  std::string problem;      ///< Why there is no usable reply; empty if there is one.
  bool accepted = false;    ///< The server accepted the connection.
  std::size_t address = 0;  ///< If `accepted`, the index of the target's address that has accepted it.
  /// Set if the query has failed for a reason that says nothing about the server's health. For example, the server closed
  /// the connection without a reply, or TLS failed.
  bool closed = false;
  duration took{};  ///< From the start of the connection to the end of the reply.
  std::optional<wire::certificate_expiry> server_certificate;  ///< Set if the server has presented a certificate.
  std::optional<wire::certificate_expiry> client_certificate;  ///< Set if the TLS settings include a certificate.

  /// Whether the command is missing from the server's 4lw.commands.whitelist.
  [[nodiscard]] bool forbidden() const noexcept;
  /// Whether the server has replied only that it is not serving requests.
  [[nodiscard]] bool not_serving() const noexcept;
};

/// Sends four-letter commands to one server without blocking. The caller polls, so it can query many servers at once and
/// read user input meanwhile. The commands are sent one after the other, so the server counts only one connection of ours.
class four_letter_query {
 public:
  four_letter_query(query_target target, std::vector<std::string_view> commands, time_point until);

  [[nodiscard]] bool done() const noexcept { return replies_.size() == commands_.size(); }
  /// Returns the socket and the events to poll for. Poll until `deadline()` at the latest, and then call `resume()`.
  [[nodiscard]] pollfd awaited() const noexcept;
  [[nodiscard]] time_point deadline() const noexcept;
  /// Makes as much progress as is possible without waiting.
  void resume();

  /// The replies, in the order of the commands. There is one for each command once `done()` is true.
  [[nodiscard]] const std::vector<four_letter_reply>& replies() const noexcept { return replies_; }

 private:
  void connect();
  void write();
  void read();
  void fail_to_connect(wire::ending why);
  void fail(std::string why);
  void fail_as_closed(std::string tls_reason);
  void finish();
  void disconnect();

  const query_target target_;
  const std::vector<std::string_view> commands_;
  const time_point until_;
  std::vector<four_letter_reply> replies_;
  /// The index of the address being tried. It no longer changes once that address has answered.
  std::size_t address_ = 0;
  /// The most informative failure of the addresses that were tried.
  wire::ending connect_failure_{wire::end_cause::no_route, {}};
  std::shared_ptr<polled_stream> socket_;
  std::shared_ptr<wire::stream> stream_;  ///< `socket_`, or TLS on top of it.
  bool connecting_ = false;
  time_point begun_{};
  time_point connected_by_{};
  time_point newline_at_ = no_deadline;  ///< When to send a newline if the server has not replied; see write().
  four_letter_reply current_;
};

/// Blocks until all queries are done.
void run_queries(std::vector<four_letter_query>& queries);

}  // namespace zkr::testing
