#include "cli/supervisor/supervisor_messages.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "cli/common/text.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

/// Returns a list such as ": 12 (sh), 13 (sleep)", or an empty string if none of the processes is running.
std::string process_names(const std::vector<process_info>& processes) {
  constexpr std::size_t most_named = 10;
  std::vector<std::string> names;
  for (const auto& process : processes) {
    if (!process.zombie) names.push_back(fmt::format("{} ({})", process.pid, printable(process.name)));
  }
  if (names.size() > most_named) {
    names[most_named] = fmt::format("and {} more", names.size() - most_named);
    names.resize(most_named + 1);
  }
  return fmt::format("{}{}", names.empty() ? "" : ": ", fmt::join(names, ", "));
}

}  // namespace

bool send_packet(int socket, const void* head, std::size_t bytes, const std::string& tail) noexcept {
  iovec parts[] = {{const_cast<void*>(head), bytes}, {const_cast<char*>(tail.data()), tail.size()}};
  msghdr message{};
  message.msg_iov = parts;
  message.msg_iovlen = 2;
  ssize_t sent = 0;
  do {
    sent = sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
  } while (sent < 0 && errno == EINTR);
  return sent >= 0;
}

std::optional<std::string> receive_packet(int socket) {
  const auto receive = [socket](char* into, std::size_t size, int flags) {
    const auto read = recv(socket, into, size, flags | MSG_DONTWAIT);
    // If the peer exits with unread packets, one call fails with ECONNRESET. Its last packets can still be read.
    return read < 0 && errno == ECONNRESET ? recv(socket, into, size, flags | MSG_DONTWAIT) : read;
  };
  const auto size = receive(nullptr, 0, MSG_PEEK | MSG_TRUNC);
  if (size < 0) return errno == EAGAIN || errno == EINTR ? std::nullopt : std::optional<std::string>("");
  std::string packet(static_cast<std::size_t>(size), '\0');
  const auto read = receive(packet.data(), packet.size(), 0);
  packet.resize(read > 0 ? static_cast<std::size_t>(read) : 0);
  return packet;
}

void notify_tool(int socket, from_supervisor packet) noexcept { send_packet(socket, &packet, sizeof packet); }

void report_all_clear(int pipe) noexcept { [[maybe_unused]] const auto written = ::write(pipe, "!", 1); }

void report_survivors(int socket) {
  const auto line = fmt::format(
      "zkr: cannot kill all processes of the command{}; they may belong to another user or be blocked in the kernel\n",
      process_names(list_descendants(best_child_lookup())));
  std::fputs(line.c_str(), platform::error_stream());
  notify_tool(socket, {.what = from_supervisor::kind::survivors});
}

void report_cut_off(const std::vector<process_info>& processes) {
  const auto line = fmt::format(
      "zkr: terminated the processes that the command left running{}; make the command wait for them if they have to "
      "finish\n",
      process_names(processes));
  std::fputs(line.c_str(), platform::error_stream());
}

}  // namespace zkr::cli
