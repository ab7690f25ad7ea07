#include "zkrecipes/expect.hpp"

#include <cstdio>
#include <cstdlib>

#include "zkrecipes/result.hpp"

namespace zkr::detail {

void broken(const char* condition, const char* file, int line) noexcept {
  std::fprintf(stderr, "zkrecipes: %s:%d: expected %s\n", file, line, condition);
  std::abort();
}

void no_value(const error& why) noexcept {
  std::fprintf(stderr, "zkrecipes: the value of a failed result was read: %s\n", why.message().c_str());
  std::abort();
}

void no_error() noexcept {
  std::fputs("zkrecipes: the error of a result that has none was read\n", stderr);
  std::abort();
}

}  // namespace zkr::detail
