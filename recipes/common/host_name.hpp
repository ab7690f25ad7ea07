#pragma once

#include <unistd.h>

#include <array>
#include <string>

namespace zkr::recipes {

[[nodiscard]] inline std::string this_host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

}  // namespace zkr::recipes
