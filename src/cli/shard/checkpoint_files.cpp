#include "cli/shard/checkpoint_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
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

struct checkpoint_content {
  std::string data;
  std::string problem = {};  ///< Why the file is not a valid checkpoint.
};

checkpoint_content read_checkpoint(const std::string& path) {
  // O_NONBLOCK, because the command may have replaced the file with a FIFO or a device.
  const detail::descriptor file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  std::string data(partition_limits::checkpoint_bytes + 1, '\0');
  const auto size = file.get() < 0 ? -1 : ::read(file.get(), data.data(), data.size());
  if (size < 0) return {{}, fmt::format("cannot read ZKR_CHECKPOINT_FILE: {}", std::strerror(errno))};
  data.resize(static_cast<std::size_t>(size));
  if (data.size() <= partition_limits::checkpoint_bytes) return {std::move(data)};
  return {{}, fmt::format("ZKR_CHECKPOINT_FILE is larger than {} bytes", partition_limits::checkpoint_bytes)};
}

checkpoint_files::fate drop_checkpoint(const partition& owned, std::string_view why) {
  print_message("warning: partition {} keeps its previous checkpoint: {}", owned.number(), why);
  return checkpoint_files::fate::dropped;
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
    // directory_error() reports this errno if another user owns the directory.
    errno = EEXIST;
    if (found.st_uid != ::geteuid()) return directory_error(directory_);
    ::flock(opened.get(), LOCK_SH | LOCK_NB);  // systemd-tmpfiles skips a locked directory
    if (store_within_) {
      inotify_ = detail::descriptor(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
      constexpr auto changes = IN_MOVED_TO | IN_MOVED_FROM | IN_MODIFY | IN_DELETE;
      if (!inotify_ || ::inotify_add_watch(inotify_.get(), directory_.c_str(), changes) < 0) {
        return error(errc::io_error, "watch the checkpoint files with inotify", directory_, std::strerror(errno));
      }
    }
    lock_ = std::move(opened);
  }
  read_renames();
  if (boot_clock::now() < next_touch_) return {};
  // Touch the files once a minute, because some programs that clean /tmp ignore the directory's lock and delete old files.
  next_touch_ = boot_clock::now() + std::chrono::minutes(1);
  ::futimens(lock_.get(), nullptr);
  for (std::filesystem::directory_iterator file(directory_, ignored), end; file != end; file.increment(ignored)) {
    ::utimensat(AT_FDCWD, file->path().c_str(), nullptr, AT_SYMLINK_NOFOLLOW);
  }
  return {};
}

void checkpoint_files::read_renames() {
  alignas(inotify_event) std::array<char, 4096> events{};
  for (ssize_t size = 0; inotify_ && (size = ::read(inotify_.get(), events.data(), events.size())) > 0;) {
    for (const char* next = events.data(); next < events.data() + size;) {
      inotify_event event{};
      std::memcpy(&event, next, sizeof event);
      const auto path = directory_ + '/' + (event.len != 0 ? next + sizeof event : "");
      next += sizeof event + event.len;
      if ((event.mask & IN_Q_OVERFLOW) != 0) renamed_.clear();  // a lost event may have reported an in-place write
      renamed_.erase(path);
      rewritten_.erase(path);
      if ((event.mask & IN_MOVED_TO) != 0) renamed_.insert(path);
      if ((event.mask & IN_MODIFY) != 0) rewritten_.insert(path);
    }
  }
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
  // A short write sets no errno, so report it as a full disk.
  if (file) errno = ENOSPC;
  if (!file || ::write(file.get(), stored.data(), stored.size()) != std::ssize(stored))
    return error(errc::io_error, "write the checkpoint file", path, std::strerror(errno));
  read_renames();
  rewritten_.erase(path);  // This write is not the command's.
  return path;
}

void checkpoint_files::warn_if_rewritten(const partition& owned) {
  if (rewritten_.empty() || !rewritten_.contains(path_of(owned)) || std::exchange(has_warned_, true)) return;
  print_message(
      "warning: COMMAND writes ZKR_CHECKPOINT_FILE in place, so the checkpoint is stored only when COMMAND exits; for "
      "--checkpoint-every, write another file in the same directory, and rename it");
}

void checkpoint_files::store_if_renamed(partition& owned) {
  if (renamed_.empty()) return;
  const auto path = path_of(owned);
  if (renamed_.erase(path) == 0) return;
  const auto [data, problem] = read_checkpoint(path);
  if (!problem.empty()) {
    (void)drop_checkpoint(owned, problem);
  } else if (owned.set_checkpoint(data, store_within_.value_or(duration::zero()))) {
    stored_[path] = data;
  }
}

checkpoint_files::fate checkpoint_files::collect(partition& owned, int status) {
  read_renames();
  store_if_renamed(owned);
  const auto path = path_of(owned);
  const auto stored = stored_.extract(path);
  auto [data, problem] = read_checkpoint(path);
  ::unlink(path.c_str());
  if (!problem.empty()) return drop_checkpoint(owned, problem);
  if (data == (stored ? stored.mapped() : owned.checkpoint())) return stored ? fate::sent : fate::unchanged;
  for (const auto& [signal, name] : abrupt_ends) {
    if (status != 128 + signal) continue;
    return drop_checkpoint(owned, fmt::format("its command got {}, so ZKR_CHECKPOINT_FILE may be incomplete", name));
  }
  return owned.set_checkpoint(std::move(data)) ? fate::sent : drop_checkpoint(owned, "the partition was lost");
}

}  // namespace zkr::cli
