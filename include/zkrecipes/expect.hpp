#pragma once

namespace zkr::detail {
/// Prints what did not hold, and where, and aborts.
[[noreturn]] void broken(const char* condition, const char* file, int line) noexcept;
}  // namespace zkr::detail

/// Ends the program unless `condition` holds, in every build. For what only a fault of the program can break, never for
/// what a server or a file says.
#define ZKRECIPES_EXPECT(condition) ((condition) ? void() : ::zkr::detail::broken(#condition, __FILE__, __LINE__))
