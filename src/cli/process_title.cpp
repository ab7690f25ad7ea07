#include "cli/process_title.hpp"

#include <algorithm>
#include <string_view>

namespace zkr::cli {

// COMMAND's words count too, because they may run another zkr. A password can contain any character, so it ends only with
// its word.
void erase_credentials_from_title(int argc, char** argv) noexcept {
  bool follows_option = false;
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    std::size_t secret = follows_option ? 0 : word.size();
    for (const std::string_view lead : {"auth=", "password=", "digest=", "digest:"}) {
      if (const auto at = word.find(lead); at != std::string_view::npos) secret = std::min(secret, at + lead.size());
    }
    follows_option = word.starts_with("--") && (word.ends_with("-auth") || word.ends_with("-digest"));
    std::fill(argv[i] + secret, argv[i] + word.size(), '*');
  }
}

}  // namespace zkr::cli
