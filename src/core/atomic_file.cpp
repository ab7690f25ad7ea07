#include "core/atomic_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <system_error>
#include <utility>

#include "core/files/whole_file.hpp"

namespace zkr::detail {
namespace {

file_failure failure_from_errno(const std::string& file, const char* step) {
  const int code = errno;
  return {file, step, code};
}

std::string directory_of(const std::string& file) {
  const auto slash = file.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : file.substr(0, slash);
}

std::string random_name_beside(const std::string& file) {
  std::random_device random;
  return directory_of(file) + "/.zkr-" + std::to_string(random()) + std::to_string(random());
}

std::string proc_name(const descriptor& file) { return "/proc/self/fd/" + std::to_string(file.get()); }

bool copy_permissions(const std::string& from, const struct ::stat& old, int to) {
  // Try to copy the owner and the group, which only root may do. Otherwise copy just the group, as any group member may.
  const bool same_group =
      ::fchown(to, old.st_uid, old.st_gid) == 0 || ::fchown(to, static_cast<uid_t>(-1), old.st_gid) == 0;
  constexpr const char* acl_attribute = "system.posix_acl_access";
  std::string acl(65536, '\0');
  const auto length = ::getxattr(from.c_str(), acl_attribute, acl.data(), acl.size());
  if (length <= 0) ::fremovexattr(to, acl_attribute);  // The directory's default ACL must not add readers.
  const bool same_acl =
      length <= 0 || ::fsetxattr(to, acl_attribute, acl.data(), static_cast<std::size_t>(length), 0) == 0;
  // If the group or the ACL could not be copied, clear the group permissions, which would give access to the wrong users.
  const mode_t mode = old.st_mode & (same_group && same_acl ? 0777U : 0707U);
  struct ::stat now {};
  // A file system without modes rejects fchmod, and gives every file the same mode.
  return ::fchmod(to, mode) == 0 || (::fstat(to, &now) == 0 && now.st_mode == old.st_mode);
}

}  // namespace

std::string file_failure::message() const { return file + ": " + step + ": " + std::generic_category().message(code); }

atomic_file::atomic_file(std::string target, atomic_file_options options)
    : target_(std::move(target)), options_(std::move(options)) {}

atomic_file::~atomic_file() {
  if (!temporary_.empty()) ::unlink(temporary_.c_str());
}

std::optional<file_failure> atomic_file::open_like_target() {
  options_.suffix.clear();
  struct ::stat old {};
  const bool exists = ::stat(target_.c_str(), &old) == 0;
  const mode_t mode = exists ? 0600 : 0660;
  file_ = descriptor(::open(directory_of(target_).c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, mode));
  if (!file_ || ::access(proc_name(file_).c_str(), F_OK) != 0) {  // commit() needs /proc to give the file a name
    std::string name = random_name_beside(target_);
    file_ = descriptor(::open(name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
    if (!file_) return temporary_failure("cannot be created");
    temporary_ = std::move(name);
  }
  if (exists && !copy_permissions(target_, old, file_.get())) return temporary_failure("cannot keep its mode");
  return std::nullopt;
}

std::optional<file_failure> atomic_file::open() {
  if (options_.keep_permissions) return open_like_target();
  const bool unique = options_.suffix.empty();
  std::string name = target_ + (unique ? ".XXXXXX" : options_.suffix);
  const int flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | (options_.owner_only ? O_NOFOLLOW : 0);
  file_ = descriptor(unique ? ::mkostemp(name.data(), O_CLOEXEC)
                            : ::open(name.c_str(), flags, options_.owner_only ? 0600 : 0666));
  if (!file_) return temporary_failure("cannot be created");
  temporary_ = std::move(name);
  return std::nullopt;
}

std::optional<file_failure> atomic_file::write(std::string_view bytes) {
  if (!write_all(file_.get(), bytes)) return temporary_failure("cannot be written");
  return std::nullopt;
}

std::optional<file_failure> atomic_file::commit() {
  if (options_.sync != file_sync::none && ::fsync(file_.get()) != 0) return temporary_failure("cannot be synced");
  if (temporary_.empty()) {
    std::string name = random_name_beside(target_);
    if (::linkat(AT_FDCWD, proc_name(file_).c_str(), AT_FDCWD, name.c_str(), AT_SYMLINK_FOLLOW) != 0) {
      return temporary_failure("cannot be created");
    }
    temporary_ = std::move(name);
  }
  file_.reset();
  if (std::rename(temporary_.c_str(), target_.c_str()) != 0) return failure_from_errno(target_, "cannot be replaced");
  temporary_.clear();
  if (options_.sync != file_sync::file_and_directory) return std::nullopt;
  const std::string name = directory_of(target_);
  const descriptor directory(::open(name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory || ::fsync(directory.get()) != 0) return failure_from_errno(target_, "its directory cannot be synced");
  return std::nullopt;
}

// Describes a failure on the temporary file. If that file has a random name, the message names the target instead.
file_failure atomic_file::temporary_failure(const char* step) const {
  auto failure = failure_from_errno(target_, step);
  failure.file += options_.suffix;
  return failure;
}

std::optional<file_failure> replace_file(const std::string& target, std::string_view bytes,
                                         atomic_file_options options) {
  atomic_file file(target, std::move(options));
  if (auto failure = file.open()) return failure;
  if (auto failure = file.write(bytes)) return failure;
  return file.commit();
}

}  // namespace zkr::detail
