#include "core/files/session_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

// The file has two lines: the record, and "inode NUMBER". A different inode number shows that the file is a copy. Its record
// is then ignored, because getting the lock on a copy does not prove that the process which wrote the original is dead.
namespace zkr::detail {
namespace {

constexpr std::size_t most_file_bytes = 256;

}  // namespace

bool has_format(std::string_view content, std::string_view magic) noexcept {
  const auto start = content.substr(0, content.find_last_not_of(std::string_view("\0\n", 2)) + 1);
  return start.starts_with(magic) || magic.starts_with(start);
}

result<std::unique_ptr<session_file>> session_file::lock(const std::string& path, const session_file_kind& kind) {
  const auto rejection = [&](errc code, const std::string& what) {
    return error(code, kind.operation, {}, "session_file: " + path + ": " + what);
  };
  const auto failure = [&rejection](const char* step) {
    const int number = errno;
    return rejection(errc::io_error, std::string(step) + ": " + std::generic_category().message(number));
  };
  const std::string user(kind.user);
  auto file = local_descriptor::from(
      [&] { return ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600); });
  struct stat status {};
  if (!file || ::fstat(file.get(), &status) != 0) return failure("cannot be opened");
  if (!S_ISREG(status.st_mode)) return rejection(errc::invalid_argument, "must be a regular file");
  if (!try_lock_file(file.get())) {
    if (errno != EWOULDBLOCK) return failure("cannot be locked");
    return rejection(errc::invalid_state,
                     "another client or broker is still using the file; stop its process, or give each its own file");
  }
  std::string content(most_file_bytes, '\0');
  const auto size = ::pread(file.get(), content.data(), content.size(), 0);
  if (size < 0) return failure("cannot be read");
  const bool is_whole = static_cast<std::size_t>(size) < content.size();
  content.resize(static_cast<std::size_t>(size));
  if (!is_whole || !has_format(content, kind.magic)) {
    return rejection(errc::invalid_argument,
                     "is not a session file of a " + user + "; name another file, or delete it");
  }
  if (kind.is_secret && (status.st_mode & 077U) != 0 && ::fchmod(file.get(), 0600) != 0) {
    return failure("other users have access to it, and its mode cannot be changed");
  }
  auto inode_line = "inode " + std::to_string(status.st_ino) + "\n";
  const bool is_bare_record = kind.may_lack_inode && content.find('\n') + 1 == content.size();
  if (!is_bare_record) content.resize(content.ends_with(inode_line) ? content.size() - inode_line.size() : 0);
  if (content.empty() && ::ftruncate(file.get(), 0) != 0) return failure("cannot be written");
  return std::make_unique<session_file>(std::move(file), std::move(inode_line), std::move(content));
}

session_file::session_file(local_descriptor file, std::string inode_line, std::string predecessor) noexcept
    : inode_line_(std::move(inode_line)), predecessor_(std::move(predecessor)), file_(std::move(file)) {}

// There is no fsync: the file has to survive the death of the process, not that of the host.
bool session_file::write(std::string_view record) {
  const std::scoped_lock lock(mutex_);
  if (!is_locked_ || record_ == record) return true;
  const auto content = std::string(record) + inode_line_;
  const auto size = static_cast<ssize_t>(content.size());
  if (::pwrite(file_.get(), content.data(), content.size(), 0) != size) return false;
  if (predecessor_.size() > record.size() && ::ftruncate(file_.get(), size) != 0) return false;
  record_ = record;
  return true;
}

void session_file::unlock() noexcept {
  if (origin_.inherited()) return;
  const std::scoped_lock lock(mutex_);
  is_locked_ = false;
  // Unlock explicitly, because a child that was just forked may still share the descriptor, and so the lock.
  ::flock(file_.get(), LOCK_UN);
}

// Erases the record without taking the file lock again. Taking the lock could make a process that is just starting fail. At
// worst, this function erases a record that such a process has written a moment ago.
void session_file::erase() noexcept {
  if (origin_.inherited()) return;
  const std::scoped_lock lock(mutex_);
  const std::string_view own = record_.empty() ? predecessor_ : record_;
  std::array<char, most_file_bytes> content{};
  const auto size = ::pread(file_.get(), content.data(), content.size(), 0);
  if (own.empty() || size < 0 || !std::string_view(content.data(), static_cast<std::size_t>(size)).starts_with(own))
    return;
  [[maybe_unused]] const int truncated = ::ftruncate(file_.get(), 0);  // a stale record does no harm
}

}  // namespace zkr::detail
