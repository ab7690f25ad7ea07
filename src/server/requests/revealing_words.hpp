#pragma once

#include <array>
#include <string_view>

namespace zkr::backend {

/// The four-letter commands that name znodes or sessions. A session's password follows from its ID.
inline constexpr std::array<std::string_view, 4> revealing_words{"cons", "dump", "wchc", "wchp"};

}  // namespace zkr::backend
