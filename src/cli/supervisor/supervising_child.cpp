#include "cli/supervisor/supervising_child.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "cli/common/signals.hpp"

namespace zkr::cli {

result<std::pair<detail::descriptor, detail::descriptor>> packet_socket_pair() {
  int ends[2] = {-1, -1};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return error(errc::io_error, "socketpair", {},
                 errno == EMFILE ? "too many open files; raise the limit with ulimit -n" : std::strerror(errno));
  }
  return std::pair(detail::descriptor(ends[0]), detail::descriptor(ends[1]));
}

result<supervising_child> supervising_child::start(const main_function& body) {
  auto sockets = packet_socket_pair();
  if (!sockets) return sockets.error();
  int ends[2] = {-1, -1};
  if (pipe2(ends, O_CLOEXEC) != 0) return error(errc::io_error, "pipe", {}, std::strerror(errno));
  detail::descriptor reader(ends[0]);
  detail::descriptor writer(ends[1]);
  const pid_t pid = fork();
  if (pid < 0) return error(errc::io_error, "fork", {}, std::strerror(errno));
  if (pid == 0) {
    keep_exit_statuses();
    // Close what exec would close. With a copy of another child's socket, that child would not notice the tool's exit.
    for (int fd = STDERR_FILENO + 1; fd < writer.get(); ++fd) {
      if (fd != sockets->second.get() && fcntl(fd, F_GETFD) == FD_CLOEXEC) close(fd);
    }
    body(std::move(sockets->second), std::move(writer));
    _exit(0);
  }
  return supervising_child(std::move(sockets->first), std::move(reader), pid);
}

supervising_child::supervising_child(supervising_child&& other) noexcept
    : socket_(std::move(other.socket_)),
      all_clear_(std::move(other.all_clear_)),
      pid_(std::exchange(other.pid_, 0)),
      wait_ms_(other.wait_ms_) {}

supervising_child::~supervising_child() {
  if (pid_ == 0) return;
  socket_.reset();
  resume();  // A stopped child would never exit.
  if (pollfd cleared{all_clear_.get(), POLLIN, 0}; wait_ms_ >= 0 && poll(&cleared, 1, wait_ms_) == 0) return;
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void supervising_child::resume() const noexcept {
  if (pid_ != 0) ::kill(pid_, SIGCONT);
}

}  // namespace zkr::cli
