#include "client/crash/companion_path.hpp"

#include <dlfcn.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <vector>

// src/client/CMakeLists.txt defines the ZKRECIPES_* paths for this file.
namespace zkr::detail {
namespace {

namespace fs = std::filesystem;

/// Returns the directory of the shared library that contains this code, or an empty path if it is linked statically.
fs::path shared_library_directory() {
  static const char anchor = 0;
  Dl_info library{};
  if (::dladdr(&anchor, &library) == 0 || library.dli_fname == nullptr) return {};
  const fs::path file = library.dli_fname;
  std::error_code ignored;
  return file.filename().string().starts_with("libzkrecipes.so") ? fs::canonical(file, ignored).parent_path()
                                                                 : fs::path();
}

std::vector<fs::path> companion_directories() {
  std::vector<fs::path> directories;
  std::error_code ignored;
  const auto program = fs::read_symlink("/proc/self/exe", ignored).parent_path();
  if (!program.empty()) directories.push_back(program);
  // Search the build directory only if the program itself runs from the build tree. Where a program is installed, another
  // user could create that directory and put a fake companion there, which would receive the client's credentials.
  if ((program / "").string().starts_with(ZKRECIPES_BUILD_ROOT "/"))
    directories.emplace_back(ZKRECIPES_BUILD_DIRECTORY);
  if (const auto library = shared_library_directory(); !library.empty()) {
    directories.push_back(library / ZKRECIPES_LIBDIR_TO_COMPANION);
  }
  if (program.filename() == "bin" || program.filename() == "sbin") {
    directories.push_back(program / ZKRECIPES_BINDIR_TO_COMPANION);
  }
  directories.emplace_back(ZKRECIPES_COMPANION_DIRECTORY);
  return directories;
}

}  // namespace

result<std::string> find_companion() {
  if (const char* const named = ::secure_getenv("ZKRECIPES_COMPANION"); named != nullptr && *named != '\0') {
    return std::string(named);
  }
  std::string searched;
  for (const auto& directory : companion_directories()) {
    const auto file = (directory / "zkr-companion").lexically_normal();
    if (::access(file.c_str(), X_OK) == 0) return file.string();
    searched += (searched.empty() ? "" : " or ") + file.parent_path().string();
  }
  return error(errc::unsupported, "connect", {},
               "close_on_crash: the program zkr-companion is not in " + searched +
                   "; install it there, or set ZKRECIPES_COMPANION to its path");
}

}  // namespace zkr::detail
