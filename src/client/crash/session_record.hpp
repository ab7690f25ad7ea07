#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/files/session_file.hpp"
#include "zkrecipes/session_ticket.hpp"

namespace zkr::detail {

/// The file of client_options::session_file, which stays locked for as long as its client is open. The file stores a session
/// ticket. The member functions are thread-safe.
class session_record {
 public:
  /// Creates or opens the file, and locks it.
  /// @par Errors  invalid_state: a client has locked it. invalid_argument: it is another kind of file. io_error.
  [[nodiscard]] static result<std::shared_ptr<session_record>> lock(const std::string& path);

  explicit session_record(std::unique_ptr<session_file> file);

  /// The session that the previous client has left open, if any.
  [[nodiscard]] const std::optional<session_ticket>& predecessor() const noexcept { return predecessor_; }
  /// Records the client's session. @return false if the file cannot be written.
  [[nodiscard]] bool write(std::int64_t id, const session_ticket::password& password);
  /// Unlocks the file. From now on, the client must not hold any lock or leadership.
  void unlock() noexcept { file_->unlock(); }
  /// Erases the record of a session that has ended, unless the next client has replaced it.
  void erase() noexcept { file_->erase(); }

 private:
  const std::unique_ptr<session_file> file_;
  const std::optional<session_ticket> predecessor_;
};

}  // namespace zkr::detail
