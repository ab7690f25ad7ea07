#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "core/descriptor.hpp"
#include "core/files/private_directory.hpp"
#include "core/fork.hpp"
#include "server/storage/file.hpp"

namespace zkr::backend {

namespace {

error failure(std::string_view operation, const std::string& path, std::error_code why) {
  return error(errc::io_error, operation, path, why.message());
}
error failure(std::string_view operation, const std::string& path) {
  return failure(operation, path, std::error_code(errno, std::generic_category()));
}

using detail::descriptor;
using detail::local_descriptor;

// Relative paths are checked against this descriptor, so that a later chdir does not make a file appear deleted.
descriptor open_working_directory() { return descriptor(::open(".", O_PATH | O_CLOEXEC)); }

class posix_file final : public file {
 public:
  posix_file(descriptor open, std::string path) : open_(std::move(open)), path_(std::move(path)) {}

  result<void> write(std::uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t written = ::pwrite(open_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return failure("write", path_);
      bytes.remove_prefix(static_cast<std::size_t>(written));
      offset += static_cast<std::uint64_t>(written);
    }
    return {};
  }

  // Never retried after an error, because the kernel may have dropped the pages that it could not write.
  result<void> sync() override {
    if (::fdatasync(open_.get()) != 0) return failure("sync", path_);
    return {};
  }

  result<std::string> read(std::uint64_t offset, std::size_t size) override {
    std::string bytes(size, '\0');
    std::size_t got = 0;
    while (got < size) {
      const ssize_t more = ::pread(open_.get(), bytes.data() + got, size - got, static_cast<off_t>(offset + got));
      if (more < 0 && errno == EINTR) continue;
      if (more < 0) return failure("read", path_);
      if (more == 0) break;
      got += static_cast<std::size_t>(more);
    }
    bytes.resize(got);
    return bytes;
  }

  result<std::uint64_t> size() override {
    struct ::stat status {};
    if (::fstat(open_.get(), &status) != 0) return failure("stat", path_);
    return static_cast<std::uint64_t>(status.st_size);
  }

  result<void> truncate(std::uint64_t size) override {
    if (::ftruncate(open_.get(), static_cast<off_t>(size)) != 0) return failure("truncate", path_);
    return {};
  }

 private:
  descriptor open_;
  std::string path_;
};

class posix_lock final : public folder_lock {
 public:
  posix_lock(local_descriptor directory, local_descriptor held, std::string path)
      : directory_(std::move(directory)), held_(std::move(held)), path_(std::move(path)) {}

  [[nodiscard]] bool is_in_place() const override {
    struct ::stat held {};
    struct ::stat named {};
    if (::fstatat(start_.get(), path_.c_str(), &named, 0) != 0) return errno != ENOENT;
    return ::fstat(held_.get(), &held) != 0 || (held.st_dev == named.st_dev && held.st_ino == named.st_ino);
  }

 private:
  local_descriptor directory_;
  local_descriptor held_;
  std::string path_;
  const descriptor start_ = open_working_directory();
};

int flags_of(open_mode mode) noexcept {
  switch (mode) {
    case open_mode::read: return O_RDONLY | O_CLOEXEC;
    case open_mode::write: return O_RDWR | O_CLOEXEC;
    case open_mode::create: return O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC;
  }
  return O_RDONLY;
}

class posix_file_system final : public file_system {
 public:
  result<std::unique_ptr<file>> open(const std::string& path, open_mode mode) override {
    descriptor opened(::open(path.c_str(), flags_of(mode), 0640));
    if (!opened) return failure("open", path);
    return std::unique_ptr<file>(std::make_unique<posix_file>(std::move(opened), path));
  }

  result<void> rename(const std::string& from, const std::string& to) override {
    if (::rename(from.c_str(), to.c_str()) != 0) return failure("rename", from);
    return {};
  }

  result<void> remove(const std::string& path) override {
    if (::unlink(path.c_str()) != 0) return failure("remove", path);
    return {};
  }

  result<void> make_directory(const std::string& path) override {
    if (const auto failed = detail::make_private_directory(path)) return failure("make directory", path, failed);
    return {};
  }

  result<void> sync_directory(const std::string& path) override {
    const descriptor opened(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!opened || ::fsync(opened.get()) != 0) return failure("sync directory", path);
    return {};
  }

  result<std::vector<std::string>> list(const std::string& directory) override {
    std::error_code failed;
    std::vector<std::string> names;
    std::filesystem::directory_iterator at(directory, failed);
    for (; !failed && at != std::filesystem::directory_iterator(); at.increment(failed)) {
      if (at->is_regular_file(failed)) names.push_back(at->path().filename().string());
    }
    if (failed) return failure("list", directory, failed);
    std::sort(names.begin(), names.end());
    return names;
  }

  std::optional<std::uint64_t> current_size(const std::string& path) override {
    struct ::stat status {};
    if (::fstatat(start_.get(), path.c_str(), &status, 0) == 0) return static_cast<std::uint64_t>(status.st_size);
    return errno == ENOENT ? std::optional<std::uint64_t>(0) : std::nullopt;
  }

  // Try an allocation, because statvfs ignores quotas and cannot tell whether this process may use the reserved blocks.
  bool lacks_space(const std::string& path, std::uint64_t bytes) override {
    const descriptor probe(::open(path.c_str(), flags_of(open_mode::create), 0600));
    const int failed = probe ? ::posix_fallocate(probe.get(), 0, static_cast<off_t>(bytes)) : errno;
    if (probe) ::unlink(path.c_str());
    return failed == ENOSPC || failed == EDQUOT;
  }

  result<std::unique_ptr<folder_lock>> lock(const std::string& path) override {
    const error in_use(errc::io_error, "lock", path, "another server is using this directory");
    // Locks the directory as well as the lock file, because the directory stays locked if the file is deleted. NFS cannot
    // lock a directory, so every error except a conflict is ignored for that lock.
    const std::string parent = path.substr(0, path.rfind('/') + 1) + ".";
    auto directory = local_descriptor::from([&] { return ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
    if (directory && ::flock(directory.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) return in_use;
    auto held = local_descriptor::from([&] { return ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640); });
    if (!held) return failure("open", path);
    if (::flock(held.get(), LOCK_EX | LOCK_NB) != 0) return errno == EWOULDBLOCK ? in_use : failure("lock", path);
    return std::unique_ptr<folder_lock>(std::make_unique<posix_lock>(std::move(directory), std::move(held), path));
  }

 private:
  const descriptor start_ = open_working_directory();
};

}  // namespace

std::unique_ptr<file_system> make_posix_file_system() { return std::make_unique<posix_file_system>(); }

}  // namespace zkr::backend
