#include "client/crash/session_record.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "client/session/ticket_text.hpp"

// The file has two lines: a session ticket, and "inode NUMBER". The second line reveals a copy, whose lock says nothing
// about the client that wrote the original.
namespace zkr::detail {
namespace {

error session_file_error(errc code, const std::string& path, const std::string& what) {
  return error(code, "connect", {}, "session_file: " + path + ": " + what);
}

error session_file_failure(const std::string& path, const char* step) {
  const int number = errno;
  return session_file_error(errc::io_error, path, std::string(step) + ": " + std::generic_category().message(number));
}

/// Whether the content is that of a session file, which a power failure may have truncated or filled with zeros.
bool may_overwrite(std::string_view content) {
  const auto start = content.substr(0, content.find_last_not_of(std::string_view("\0\n", 2)) + 1);
  return start.starts_with(ticket_magic) || ticket_magic.starts_with(start);
}

}  // namespace

result<std::shared_ptr<session_record>> session_record::lock(const std::string& path) {
  auto file = local_descriptor::from(
      [&] { return ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600); });
  struct stat status {};
  if (!file || ::fstat(file.get(), &status) != 0) return session_file_failure(path, "cannot be opened");
  if (!S_ISREG(status.st_mode)) return session_file_error(errc::invalid_argument, path, "must be a regular file");
  if (!try_lock_file(file.get())) {
    if (errno != EWOULDBLOCK) return session_file_failure(path, "cannot be locked");
    return session_file_error(
        errc::invalid_state, path,
        "another client is still using the file; stop its process, or give each client its own file");
  }
  std::string content(256, '\0');
  const auto size = ::pread(file.get(), content.data(), content.size(), 0);
  if (size < 0) return session_file_failure(path, "cannot be read");
  const bool is_whole = static_cast<std::size_t>(size) < content.size();
  content.resize(static_cast<std::size_t>(size));
  if (!is_whole || !may_overwrite(content)) {
    return session_file_error(errc::invalid_argument, path, "is not a session file; name another file, or delete it");
  }
  if ((status.st_mode & 077U) != 0 && ::fchmod(file.get(), 0600) != 0) {
    return session_file_failure(path, "other users have access to it, and its mode cannot be changed");
  }
  auto inode_line = "inode " + std::to_string(status.st_ino) + "\n";
  std::optional<session_ticket> predecessor;
  if (content.ends_with(inode_line)) predecessor = parse_ticket(content.substr(0, content.size() - inode_line.size()));
  if (!predecessor && ::ftruncate(file.get(), 0) != 0) return session_file_failure(path, "cannot be written");
  return std::make_shared<session_record>(std::move(file), std::move(inode_line), predecessor);
}

session_record::session_record(local_descriptor file, std::string inode_line,
                               std::optional<session_ticket> predecessor) noexcept
    : inode_line_(std::move(inode_line)), predecessor_(predecessor), file_(std::move(file)) {}

// There is no fsync: the file has to survive the death of the process, not that of the host.
bool session_record::write(std::int64_t id, const session_ticket::password& password) {
  const std::scoped_lock lock(mutex_);
  if (!file_ || written_ == id) return true;
  const auto content = format_ticket(id, password) + inode_line_;
  if (::pwrite(file_.get(), content.data(), content.size(), 0) != static_cast<ssize_t>(content.size())) return false;
  written_ = id;
  return true;
}

void session_record::release(bool session_ends) noexcept {
  const std::scoped_lock lock(mutex_);
  if (!file_) return;
  if (session_ends) {
    [[maybe_unused]] const int truncated = ::ftruncate(file_.get(), 0);  // a stale ticket does no harm
  }
  ::flock(file_.get(), LOCK_UN);  // A child that has just been forked may not have closed its copy yet.
  file_.reset();
}

}  // namespace zkr::detail
