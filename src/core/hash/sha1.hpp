#pragma once

#include <string>
#include <string_view>

namespace zkr::detail {

/// Returns the 20 bytes of the SHA-1 hash.
[[nodiscard]] std::string sha1(std::string_view bytes);

}  // namespace zkr::detail
