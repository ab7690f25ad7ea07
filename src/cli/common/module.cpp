#include "cli/common/module.hpp"

#include <dlfcn.h>

#include <filesystem>

namespace zkr::cli {

result<void*> find_in_module(const char* module, const char* function) {
  std::error_code none;
  const auto folder = std::filesystem::read_symlink("/proc/self/exe", none).parent_path();
  auto file = folder / module;
  if (!std::filesystem::exists(file, none)) file = (folder / ZKRECIPES_MODULE_FOLDER / module).lexically_normal();
  // The module is never closed, because its code may be needed until the process exits.
  void* const loaded = ::dlopen(file.c_str(), RTLD_NOW | RTLD_LOCAL);
  void* const found = loaded == nullptr ? nullptr : ::dlsym(loaded, function);
  if (found != nullptr) return found;
  const char* const why = ::dlerror();
  return error(errc::unsupported, "load", {},
               "cannot load the module " + file.string() + ": " + (why == nullptr ? "no reason given" : why));
}

}  // namespace zkr::cli
