#pragma once

#include <array>
#include <string_view>

namespace zkr::backend {

/// The four-letter commands that reveal znode paths or session IDs. A session's password can be derived from its ID.
inline constexpr std::array<std::string_view, 4> revealing_words{"cons", "dump", "wchc", "wchp"};

}  // namespace zkr::backend
