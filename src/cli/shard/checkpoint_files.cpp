#include "cli/shard/checkpoint_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "cli/common/text.hpp"
#include "cli/files/temporary_directory.hpp"

namespace zkr::cli {
namespace {

/// The signals of a kill or a crash, which can stop a command in the middle of a write.
constexpr std::pair<int, const char*> abrupt_ends[] = {{SIGKILL, "SIGKILL"}, {SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"},
                                                       {SIGABRT, "SIGABRT"}, {SIGILL, "SIGILL"},   {SIGFPE, "SIGFPE"},
                                                       {SIGXFSZ, "SIGXFSZ"}};

error directory_error(const std::string& directory) {
  return error(errc::io_error, "create a directory for checkpoints", directory, std::strerror(errno));
}

}  // namespace

result<void> checkpoint_files::create() {
  std::error_code ignored;
  directory_ = std::filesystem::absolute(temporary_directory(), ignored) / "zkr-shard-XXXXXX";
  return mkdtemp(directory_.data()) != nullptr ? result<void>() : directory_error(directory_);
}

result<void> checkpoint_files::maintain() {
  std::error_code ignored;
  struct stat found {};
  if (!lock_ || ::fstat(lock_.get(), &found) != 0 || found.st_nlink == 0) {
    std::filesystem::create_directories(std::filesystem::path(directory_).parent_path(), ignored);
    if (::mkdir(directory_.c_str(), 0700) != 0 && errno != EEXIST) return directory_error(directory_);
    detail::descriptor opened(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!opened || ::fstat(opened.get(), &found) != 0) return directory_error(directory_);
    errno = EEXIST;  // another user may have taken the name
    if (found.st_uid != ::geteuid()) return directory_error(directory_);
    ::flock(opened.get(), LOCK_SH | LOCK_NB);  // systemd-tmpfiles skips a locked directory
    lock_ = std::move(opened);
  }
  if (boot_clock::now() < next_touch_) return {};
  next_touch_ = boot_clock::now() + std::chrono::minutes(1);  // other cleaners go by the age of a file
  ::futimens(lock_.get(), nullptr);
  for (std::filesystem::directory_iterator file(directory_, ignored), end; file != end; file.increment(ignored)) {
    ::utimensat(AT_FDCWD, file->path().c_str(), nullptr, AT_SYMLINK_NOFOLLOW);
  }
  return {};
}

void checkpoint_files::remove() const {
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

std::string checkpoint_files::path_of(const partition& owned) const {
  return fmt::format("{}/{}-{}", directory_, owned.number(), owned.fencing_token());
}

result<std::string> checkpoint_files::write(const partition& owned) {
  if (auto exists = maintain(); !exists) return exists.error();
  const auto stored = owned.checkpoint();
  auto path = path_of(owned);
  const detail::descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (file) errno = ENOSPC;  // the reason for a short write
  if (file && ::write(file.get(), stored.data(), stored.size()) == std::ssize(stored)) return path;
  return error(errc::io_error, "write the checkpoint file", path, std::strerror(errno));
}

checkpoint_files::fate checkpoint_files::collect(partition& owned, int status) const {
  const auto path = path_of(owned);
  // O_NONBLOCK: the command may have put anything there.
  const detail::descriptor file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  std::string data(partition_limits::checkpoint_bytes + 1, '\0');
  const auto size = file.get() < 0 ? -1 : ::read(file.get(), data.data(), data.size());
  const int problem = errno;
  ::unlink(path.c_str());
  const auto warn = [&owned](std::string_view why) {
    print_message("warning: partition {} keeps its previous checkpoint: {}", owned.number(), why);
    return fate::dropped;
  };
  if (size < 0) return warn(fmt::format("cannot read ZKR_CHECKPOINT_FILE: {}", std::strerror(problem)));
  data.resize(static_cast<std::size_t>(size));
  if (data.size() > partition_limits::checkpoint_bytes) {
    return warn(fmt::format("ZKR_CHECKPOINT_FILE is larger than {} bytes", partition_limits::checkpoint_bytes));
  }
  if (data == owned.checkpoint()) return fate::unchanged;
  for (const auto& [signal, name] : abrupt_ends) {
    if (status != 128 + signal) continue;
    return warn(fmt::format("its command got {}, so ZKR_CHECKPOINT_FILE may be incomplete", name));
  }
  return owned.set_checkpoint(std::move(data)) ? fate::sent : warn("the partition was lost");
}

}  // namespace zkr::cli
