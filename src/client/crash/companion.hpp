#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "client/crash/instructions.hpp"
#include "core/descriptor.hpp"
#include "transport/transport.hpp"

namespace zkr::detail {

/// A client's handle to its companion process, which closes the client's session when this process has died. See
/// docs/design/companion.md.
///
/// The member functions are thread-safe and do not block. The destructor only closes the socket, so a forked child can
/// destroy its copy without any effect on the companion.
class companion {
 public:
  /// Starts the process and waits until it is ready, which takes a few milliseconds.
  ///
  /// @param all_clear  the read end of a pipe, or -1. With a pipe, the companion closes the session only after this process
  ///                   has died and a byte has arrived. If the pipe is closed without a byte, the session stays open.
  /// @return nullptr if this process is PID 1, because the kernel would kill the companion together with it.
  /// @par Errors  unsupported: the program is missing or unsuitable, or the kernel has no pidfds. io_error: other failures.
  [[nodiscard]] static result<std::shared_ptr<companion>> start(const client_options& options, int all_clear = -1);

  companion(descriptor socket, const client_options& options);

  /// Sends the session's ID and password. @return false if the companion has exited or does not read its socket.
  [[nodiscard]] bool set_session(const transport::session_event& connected);
  /// @param hosts  the server list, without a chroot.
  void set_servers(const std::string& hosts);
  void set_auth(const std::vector<auth_entry>& auth);
  /// Stops sending to the companion. If the session has ended, the companion exits. Otherwise the companion still closes
  /// the session if this process exits soon.
  void disconnect(bool session_has_ended) noexcept;

 private:
  bool send(std::string_view packet) const noexcept;

  std::mutex mutex_;
  descriptor socket_;                    // guarded by mutex_
  companion_instructions instructions_;  // guarded by mutex_
};

}  // namespace zkr::detail
