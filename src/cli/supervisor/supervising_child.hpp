#pragma once

#include <sys/types.h>

#include <functional>
#include <utility>

#include "core/descriptor.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// Returns the two ends of a socket that keeps the boundaries of packets. @par Errors  io_error.
[[nodiscard]] result<std::pair<detail::descriptor, detail::descriptor>> packet_socket_pair();

/// Owns a child of the tool that supervises commands, together with the socket and the pipe that connect the two.
class supervising_child {
 public:
  /// The child's main function. It gets its end of the socket and the write end of the pipe.
  using main_function = std::function<void(detail::descriptor socket, detail::descriptor all_clear)>;

  /// Forks the child, which exits when `body` returns. Call it before this process starts threads or opens sockets.
  /// @par Errors  io_error.
  static result<supervising_child> start(const main_function& body);

  /// Owns only the socket of a process that is the child of another one.
  explicit supervising_child(detail::descriptor socket) noexcept : socket_(std::move(socket)) {}
  supervising_child(supervising_child&& other) noexcept;
  supervising_child& operator=(supervising_child&&) = delete;
  /// Closes the socket, and waits until the child has exited.
  ~supervising_child();

  [[nodiscard]] int socket() const noexcept { return socket_.get(); }
  /// The read end of the pipe; see `supervisor::all_clear()`.
  [[nodiscard]] int all_clear() const noexcept { return all_clear_.get(); }
  [[nodiscard]] pid_t pid() const noexcept { return pid_; }
  /// Makes the destructor leave the child behind if it has not reported that all is clear within `timeout_ms`.
  void limit_wait(int timeout_ms) noexcept { wait_ms_ = timeout_ms; }
  /// Resumes the child if it has been stopped.
  void resume() const noexcept;

 private:
  supervising_child(detail::descriptor socket, detail::descriptor all_clear, pid_t pid) noexcept
      : socket_(std::move(socket)), all_clear_(std::move(all_clear)), pid_(pid) {}

  detail::descriptor socket_;
  detail::descriptor all_clear_;
  pid_t pid_ = 0;
  int wait_ms_ = -1;
};

}  // namespace zkr::cli
