// The proxy that puts a server at a distance. Usage: bench_delay SERVER_PORT DELAY_US
//
// It listens on a free port of 127.0.0.1, prints that port, and forwards connections until its standard input is closed.
// Requests pass at once, and all that the server sends is held for the whole delay. Clients cannot tell that from half the
// delay in each direction, and it needs half as many timers.
//
// Each line of its standard input is a command. It prints the counts of traffic.hpp as JSON, and then obeys:
//
//   count       Do nothing else.
//   reset       Start counting from zero.
//   cut         Close all connections.
//   pause TEXT  Stop all replies to the next client that sends TEXT, and let that request reach the server first.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <deque>
#include <iostream>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "proxy/traffic.hpp"

namespace {

using steady = std::chrono::steady_clock;

struct chunk {
  steady::time_point due;
  std::string bytes;  ///< Empty at the end of the stream.
  std::int64_t depth = 0;
};

/// One direction of a connection.
struct direction {
  int from = -1;
  int to = -1;
  steady::duration delay = {};
  steady::time_point hold_until = {};  ///< The delay does not begin before this time.
  std::deque<chunk> held = {};
  bool reading = true;
  bool blocked = false;  ///< The receiver's buffer is full.

  /// `measure` gets the bytes, and returns their depth.
  template <typename Measure>
  void receive(Measure measure) {
    static std::array<char, 65536> buffer;
    const auto count = ::recv(from, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (count < 0 && errno == EAGAIN) return;
    reading = count > 0;
    const std::string_view bytes(buffer.data(), reading ? static_cast<std::size_t>(count) : 0);
    const std::int64_t depth = measure(bytes);
    held.push_back({std::max(hold_until, steady::now()) + delay, std::string(bytes), depth});
  }

  /// Sends the chunks that are due. Returns false when the connection has ended.
  bool send(zkr::bench::connection_meter& meter) {
    blocked = false;
    while (!held.empty() && held.front().due <= steady::now()) {
      auto& bytes = held.front().bytes;
      if (bytes.empty()) return false;
      const auto count = ::send(to, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (count < 0 && errno != EAGAIN) return false;
      if (count > 0) bytes.erase(0, static_cast<std::size_t>(count));
      blocked = !bytes.empty();
      if (blocked) break;
      meter.delivered(held.front().depth);
      held.pop_front();
    }
    return true;
  }
};

/// What the commands read and change.
struct controls {
  zkr::bench::traffic counts;
  std::string pause_at;
  bool paused = false;
  steady::time_point hold_requests_until = {};
};

struct connection {
  std::array<direction, 2> ways;  ///< To the server, and to the client.
  zkr::bench::connection_meter meter = {};

  void receive_requests(controls& all) {
    ways[0].hold_until = all.hold_requests_until;
    ways[0].receive([&](std::string_view bytes) {
      meter.from_client(bytes, all.counts);
      if (!all.paused && !all.pause_at.empty() && bytes.find(all.pause_at) != std::string_view::npos) {
        all.paused = true;
        all.hold_requests_until = steady::now() + std::chrono::milliseconds(50);
        ways[1].delay = std::chrono::hours(1);
      }
      return 0;
    });
  }
  void receive_replies(controls& all) {
    ways[1].receive([&](std::string_view bytes) { return meter.from_server(bytes, all.counts); });
  }
  void close() const {
    for (const auto& one : ways) ::close(one.from);
  }
};

/// Runs one command. Returns false at the end of the standard input.
bool obey(controls& all, std::vector<connection>& connections) {
  std::string line;
  if (!std::getline(std::cin, line)) return false;
  std::cout << R"({"trips": )" << all.counts.depth - all.counts.start_depth << R"(, "requests": )"
            << all.counts.requests << R"(, "writes": )" << all.counts.writes << R"(, "bytes": )" << all.counts.bytes
            << R"(, "awaits_pause": )" << (!all.pause_at.empty() && !all.paused) << "}\n"
            << std::flush;
  if (line == "reset") all.counts.reset();
  if (line.starts_with("pause ")) all.pause_at = line.substr(6);
  if (line == "cut") {
    for (const auto& one : connections) one.close();
    connections.clear();
  }
  return true;
}

int checked(int result, const char* call) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), call);
  return result;
}

/// Creates a socket without Nagle's algorithm. Accepted sockets inherit that setting.
int tcp_socket() {
  const int created = checked(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int on = 1;
  checked(::setsockopt(created, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "setsockopt");
  return created;
}

sockaddr_in loopback(std::uint16_t port) {
  return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
}

sockaddr* generic(sockaddr_in& address) { return reinterpret_cast<sockaddr*>(&address); }

void forward(int listener, sockaddr_in server, steady::duration delay) {
  std::vector<connection> connections;
  std::vector<pollfd> polled;
  controls all;
  for (;;) {
    polled = {{STDIN_FILENO, POLLIN, 0}, {listener, POLLIN, 0}};
    auto wake = steady::now() + std::chrono::seconds(1);
    for (const auto& both : connections) {
      for (const auto& one : both.ways) {
        polled.push_back({one.reading ? one.from : -1, POLLIN, 0});
        polled.push_back({one.blocked ? one.to : -1, POLLOUT, 0});
        if (!one.blocked && !one.held.empty()) wake = std::min(wake, one.held.front().due);
      }
    }
    const auto left = std::max(std::chrono::nanoseconds(wake - steady::now()), std::chrono::nanoseconds(0)).count();
    const timespec timeout{.tv_sec = left / 1'000'000'000, .tv_nsec = left % 1'000'000'000};
    checked(::ppoll(polled.data(), polled.size(), &timeout, nullptr), "ppoll");

    std::size_t index = 2;
    for (auto& both : connections) {
      if (polled[index].revents != 0) both.receive_requests(all);
      if (polled[index + 2].revents != 0) both.receive_replies(all);
      index += 4;
    }
    if (polled[0].revents != 0 && !obey(all, connections)) return;
    for (auto both = connections.begin(); both != connections.end();) {
      if (std::ranges::all_of(both->ways, [&](direction& one) { return one.send(both->meter); })) {
        ++both;
        continue;
      }
      both->close();
      both = connections.erase(both);
    }
    if (polled[1].revents != 0) {
      const int client = checked(::accept(listener, nullptr, nullptr), "accept");
      const int upstream = tcp_socket();
      checked(::connect(upstream, generic(server), sizeof server), "connect");
      connections.push_back(
          {.ways = {{{.from = client, .to = upstream}, {.from = upstream, .to = client, .delay = delay}}}});
    }
  }
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: bench_delay SERVER_PORT DELAY_US\n";
    return 2;
  }
  checked(::prctl(PR_SET_TIMERSLACK, 1UL), "prctl");  // By default, a timer may be 50 us late.
  const int listener = tcp_socket();
  auto address = loopback(0);
  socklen_t size = sizeof address;
  checked(::bind(listener, generic(address), size), "bind");
  checked(::listen(listener, SOMAXCONN), "listen");
  checked(::getsockname(listener, generic(address), &size), "getsockname");
  std::cout << ntohs(address.sin_port) << '\n' << std::flush;
  forward(listener, loopback(static_cast<std::uint16_t>(std::stoi(argv[1]))),
          std::chrono::microseconds(std::stol(argv[2])));
} catch (const std::exception& why) {
  std::cerr << "bench_delay: " << why.what() << '\n';
  return 1;
}
