#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "core/fork.hpp"
#include "zkrecipes/process_local.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::recipes {

/// A file that holds the session of a broker's process, under a lock that lives as long as the process (or this object).
///
/// The lock (flock) is what proves: whoever has it knows that the former holder is gone, and that what it made in that
/// session is nobody's.
///
/// @par Threads  safe from several threads.
class session_file {
 public:
  /// @par Errors  invalid_state: another holds the lock. io_error: the message names the file, and what the system said.
  [[nodiscard]] static result<std::shared_ptr<session_file>> lock(const std::string& file);

  session_file(detail::local_descriptor file, std::int64_t former) noexcept : file_(std::move(file)), former_(former) {}

  /// The session of the process that had the lock before; 0: there was none.
  [[nodiscard]] std::int64_t former() const noexcept { return former_; }
  /// Leaves a session to whoever comes next. @return false where it could not be written.
  [[nodiscard]] bool write(std::int64_t session) const noexcept;
  /// Releases the lock. Later writes have no effect. A forked child cannot release its parent's lock.
  void unlock() noexcept;

 private:
  detail::local_descriptor file_;  // guarded by mutex_
  const std::int64_t former_;
  const detail::process_origin origin_;
  mutable std::mutex mutex_;
};

}  // namespace zkr::recipes
