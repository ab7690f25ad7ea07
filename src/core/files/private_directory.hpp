#pragma once

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace zkr::detail {

/// Creates a directory that only its owner and its group can enter, as far as the umask allows. Missing parents get the
/// usual mode. An existing directory keeps its mode, so that no user loses access to it.
[[nodiscard]] inline std::error_code make_private_directory(std::filesystem::path path) {
  if (!path.has_filename()) path = path.parent_path();
  std::error_code failed;
  if (std::filesystem::is_directory(path, failed)) return {};
  failed.clear();
  if (path.has_parent_path()) std::filesystem::create_directories(path.parent_path(), failed);
  if (failed || ::mkdir(path.c_str(), 0770) == 0) return failed;
  const std::error_code why(errno, std::generic_category());
  return std::filesystem::is_directory(path, failed) ? std::error_code() : why;
}

}  // namespace zkr::detail
