#include "ensemble/four_letter_query.hpp"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <utility>

namespace zkr::testing {
namespace {

constexpr std::size_t max_reply_bytes = std::size_t{64} << 20U;  // Enough for cons with 300,000 connections.
constexpr duration newline_delay = std::chrono::milliseconds(250);
constexpr std::string_view tls_alert = "\x15\x03";  // The first bytes of a TLS alert record.

/// The timeout for poll().
int milliseconds_until(time_point when) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(when - boot_clock::now()).count();
  return static_cast<int>(std::clamp<std::chrono::milliseconds::rep>(left, 0, 60'000));
}

}  // namespace

void polled_stream::flush() {
  while (has_unsent()) {
    const ssize_t sent = ::send(socket_.get(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      unsent_.erase(0, static_cast<std::size_t>(sent));
    } else if (errno == EAGAIN) {
      return;
    } else if (errno != EINTR) {
      error_ = errno;
      unsent_.clear();
    }
  }
}

wire::stream::progress polled_stream::read(char* into, std::size_t size) {
  const ssize_t got = ::recv(socket_.get(), into, size, 0);
  if (got > 0) return {static_cast<std::size_t>(got), false};
  if (got < 0 && errno != EAGAIN && errno != EINTR) error_ = errno;
  return {0, got == 0 || failed()};
}

wire::stream::progress polled_stream::write(std::string_view bytes) {
  unsent_.append(bytes);
  flush();
  return {bytes.size(), false};  // If the write has failed, the next read reports the error.
}

wire::ending polled_stream::end_reason() const {
  return failed() ? wire::ending_of(error_) : wire::ending{.text = "closed the connection"};
}

query_tls::query_tls(const tls_options& options) {
  if (const auto make = wire::find_tls()) wrapper_ = make({wire::tls_setup::role::client, options}, unused_loop_);
}

std::shared_ptr<wire::stream> query_tls::wrap(std::shared_ptr<polled_stream> plain, const std::string& host) {
  const std::scoped_lock lock(mutex_);
  return wrapper_ ? wrapper_->wrap(std::move(plain), host) : nullptr;
}

bool four_letter_reply::forbidden() const noexcept {
  return text.find("is not executed because it is not in the whitelist") != std::string::npos;
}

bool four_letter_reply::not_serving() const noexcept {
  return text.starts_with("This ZooKeeper instance is not currently serving requests") ||
         text.starts_with("This instance is not currently serving requests");  // ClickHouse Keeper
}

four_letter_query::four_letter_query(query_target target, std::vector<std::string_view> commands, time_point until)
    : target_(std::move(target)), commands_(std::move(commands)), until_(until) {
  if (done()) return;
  if (target_.addresses.empty()) {
    fail(target_.problem);
  } else {
    connect();
  }
}

pollfd four_letter_query::awaited() const noexcept {
  if (!socket_) return {-1, 0, 0};
  if (connecting_) return {socket_->socket(), POLLOUT, 0};
  return {socket_->socket(), socket_->has_unsent() ? short{POLLIN | POLLOUT} : short{POLLIN}, 0};
}

time_point four_letter_query::deadline() const noexcept {
  return std::min(until_, connecting_ ? connected_by_ : newline_at_);
}

void four_letter_query::connect() {
  disconnect();
  current_ = {};
  current_.address = address_;
  begun_ = boot_clock::now();
  // Each remaining address gets an equal share of the time, so that an unreachable address cannot use all of it.
  connected_by_ = begun_ + (until_ - begun_) / static_cast<duration::rep>(target_.addresses.size() - address_);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* raw = nullptr;
  if (const int bad =
          getaddrinfo(target_.addresses[address_].c_str(), std::to_string(target_.port).c_str(), &hints, &raw);
      bad != 0) {
    return fail_to_connect({wire::end_cause::unreachable, gai_strerror(bad)});
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> where(raw, &freeaddrinfo);
  detail::descriptor opened(
      ::socket(where->ai_family, where->ai_socktype | SOCK_NONBLOCK | SOCK_CLOEXEC, where->ai_protocol));
  connecting_ = true;
  if (!opened) return fail_to_connect(wire::ending_of(errno));
  socket_ = std::make_shared<polled_stream>(std::move(opened));
  if (::connect(socket_->socket(), where->ai_addr, where->ai_addrlen) != 0 && errno != EINPROGRESS) {
    fail_to_connect(wire::ending_of(errno));
  }
}

void four_letter_query::resume() {
  if (done()) return;
  if (boot_clock::now() >= newline_at_) {
    newline_at_ = no_deadline;
    if (current_.text.empty()) (void)stream_->write("\n");
  }
  if (boot_clock::now() >= deadline()) {
    if (!current_.accepted) return fail_to_connect({wire::end_cause::silent, "timed out while connecting"});
    return fail(current_.text.empty() ? "accepts connections but does not reply (timed out)"
                                      : "timed out in the middle of its reply");
  }
  pollfd ready = awaited();
  if (::poll(&ready, 1, 0) <= 0) return;
  if (connecting_) write();
  if (!done() && !connecting_) read();
}

void four_letter_query::write() {
  int problem = 0;
  socklen_t size = sizeof problem;
  if (::getsockopt(socket_->socket(), SOL_SOCKET, SO_ERROR, &problem, &size) != 0) problem = errno;
  if (problem != 0) {
    auto why = wire::ending_of(problem);
    if (why.cause == wire::end_cause::closed) return fail_as_closed(std::move(why.text));
    return fail_to_connect(std::move(why));
  }
  current_.accepted = true;
  connecting_ = false;
  const auto command = commands_[replies_.size()];
  stream_ = target_.tls ? target_.tls->wrap(socket_, target_.host) : socket_;
  if (!stream_) {
    current_.closed = true;
    return fail("TLS is not available; link the program with zkrecipes_tls");
  }
  (void)stream_->write(command);
  // Schedules a newline after the command, to detect a TLS port. A TLS port rejects plaintext only after five bytes, and the
  // command has four, so the port would look like a stalled server. The newline has a cost: if a plaintext server closes
  // without reading it, the connection is reset, which can truncate a long reply. The newline is therefore sent only if the
  // reply is late, and only after srvr, whose reply is short.
  if (!target_.tls && command == "srvr") {
    const auto now = boot_clock::now();
    newline_at_ = now + std::min(newline_delay, (until_ - now) / 2);
  }
}

void four_letter_query::read() {
  socket_->flush();
  std::array<char, 16384> part{};
  while (current_.text.size() < max_reply_bytes) {
    const auto got = stream_->read(part.data(), part.size());
    current_.text.append(part.data(), got.bytes);
    if (got.bytes > 0) continue;
    if (!got.over) return;
    // Some servers reset the connection after a complete reply.
    if (!current_.text.empty() && !current_.text.starts_with(tls_alert)) return finish();
    return fail_as_closed(stream_->end_reason().text);
  }
  current_.closed = true;
  fail("its reply is longer than 64 MiB");
}

// Fails the query for a connection that was accepted and then closed. The server may still be serving other clients. Timing
// decides whether the close arrives as the end of the stream or as a reset.
void four_letter_query::fail_as_closed(std::string tls_reason) {
  current_.accepted = current_.closed = true;
  if (target_.tls) return fail(std::move(tls_reason));
  fail(
      "closed the connection without replying; this may be a TLS port, or this host may have reached maxClientCnxns or "
      "maxCnxns");
}

void four_letter_query::fail_to_connect(wire::ending why) {
  if (!replies_.empty()) return fail(std::move(why.text));  // Once an address has answered, no other address is tried.
  if (why.cause >= connect_failure_.cause) connect_failure_ = std::move(why);
  if (address_ + 1 == target_.addresses.size() || boot_clock::now() >= until_) return fail(connect_failure_.text);
  ++address_;
  connect();
}

void four_letter_query::fail(std::string why) {
  disconnect();
  current_.text.clear();
  current_.problem = std::move(why);
  current_.took = boot_clock::now() - begun_;
  while (!done()) replies_.push_back(current_);
}

void four_letter_query::disconnect() {
  if (stream_) {
    current_.server_certificate = stream_->peer_expiry();
    current_.client_certificate = stream_->own_expiry();
  }
  stream_.reset();
  socket_.reset();
  newline_at_ = no_deadline;
}

void four_letter_query::finish() {
  disconnect();
  current_.took = boot_clock::now() - begun_;
  if (current_.forbidden()) current_.problem = current_.text.substr(0, current_.text.find('\n'));
  replies_.push_back(std::move(current_));
  if (!done()) connect();
}

void run_queries(std::vector<four_letter_query>& queries) {
  while (true) {
    std::vector<pollfd> awaited;
    time_point until = no_deadline;
    for (const auto& one : queries) {
      if (one.done()) continue;
      awaited.push_back(one.awaited());
      until = std::min(until, one.deadline());
    }
    if (awaited.empty()) return;
    ::poll(awaited.data(), awaited.size(), milliseconds_until(until));
    for (auto& one : queries) one.resume();
  }
}

}  // namespace zkr::testing
