#pragma once

#include <cstdlib>
#include <string>

namespace zkr::cli {

/// Returns the directory for temporary files: `TMPDIR`, or `/tmp` if that variable is unset or empty.
inline std::string temporary_directory() {
  const char* const named = std::getenv("TMPDIR");
  return named == nullptr || *named == '\0' ? "/tmp" : named;
}

}  // namespace zkr::cli
