#include "beliefs/link_relay.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <random>
#include <stdexcept>

#include "support/eventually.hpp"

namespace zkr::testing::beliefs {
namespace {

sockaddr_in on_loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

/// An accepted socket inherits TCP_NODELAY.
int new_socket() {
  const int made = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  ::setsockopt(made, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return made;
}

}  // namespace

std::uint16_t free_ports(int count) {
  auto port = static_cast<std::uint16_t>(10'000 + std::random_device()() % 20'000);
  for (int in_a_row = 0; in_a_row < count; ++port) {
    const int probe = new_socket();
    const auto address = on_loopback(port);
    in_a_row = ::bind(probe, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 ? in_a_row + 1 : 0;
    ::close(probe);
  }
  return static_cast<std::uint16_t>(port - count);
}

link_relay::link_relay(std::vector<std::uint16_t> targets) : targets_(std::move(targets)), listener_(new_socket()) {
  auto address = on_loopback(0);
  socklen_t size = sizeof address;
  auto* const raw = reinterpret_cast<sockaddr*>(&address);
  if (::bind(listener_, raw, size) != 0 || ::listen(listener_, 8) != 0 || ::getsockname(listener_, raw, &size) != 0) {
    throw std::runtime_error("the relay cannot listen");
  }
  port_ = ntohs(address.sin_port);
  thread_ = std::thread([this] { serve(); });
}

link_relay::~link_relay() {
  ::shutdown(listener_, SHUT_RDWR);
  thread_.join();
  ::close(listener_);
}

void link_relay::serve() {
  for (int learner = 0; (learner = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0; ::close(learner)) {
    int followed = -1;
    if (!eventually([&] { return (followed = connect_to_target()) >= 0; }, std::chrono::seconds(1))) continue;
    carry(learner, followed);
    const std::scoped_lock lock(mutex_);
    lanes_ = {};
    ::close(followed);
  }
}

int link_relay::connect_to_target() {
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    const int attempt = new_socket();
    const auto address = on_loopback(targets_[i]);
    if (::connect(attempt, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) {
      target_ = i;
      return attempt;
    }
    ::close(attempt);
  }
  return -1;
}

// It ends when a server closes the connection or opens another one, or when the relay is destroyed.
void link_relay::carry(int learner, int followed) {
  std::array<pollfd, 3> sources{{{learner, POLLIN, 0}, {followed, POLLIN, 0}, {listener_, POLLIN, 0}}};
  std::array<char, 65536> chunk{};
  while (::poll(sources.data(), sources.size(), -1) > 0 && sources.back().revents == 0) {
    for (std::size_t i = 0; i < lanes_.size(); ++i) {
      if (sources.at(i).revents == 0) continue;
      const auto size = ::recv(sources.at(i).fd, chunk.data(), chunk.size(), 0);
      if (size <= 0) return;
      const std::scoped_lock lock(mutex_);
      auto& way = lanes_.at(i);
      way.destination = sources.at(1 - i).fd;
      way.waiting.append(chunk.data(), static_cast<std::size_t>(size));
      way.flush();
    }
  }
}

void link_relay::lane::flush() {
  while (!stalled && !waiting.empty()) {
    const auto sent = ::send(destination, waiting.data(), waiting.size(), MSG_NOSIGNAL);
    waiting.erase(0, sent > 0 ? static_cast<std::size_t>(sent) : waiting.size());
  }
}

void link_relay::stall(direction way) {
  const std::scoped_lock lock(mutex_);
  lanes_.at(static_cast<std::size_t>(way)).stalled = true;
}

void link_relay::end_stall(direction way) {
  const std::scoped_lock lock(mutex_);
  auto& one = lanes_.at(static_cast<std::size_t>(way));
  one.stalled = false;
  one.flush();
}

bool link_relay::holds(std::string_view bytes) {
  const std::scoped_lock lock(mutex_);
  return lanes_.front().waiting.find(bytes) != std::string::npos;
}

}  // namespace zkr::testing::beliefs
