#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/expect.hpp"

namespace zkr::recipes {

/// Owns the recursive watches of one machine. The client keeps a watch while its owner lives. The class is not thread-safe.
class watched_trees {
 public:
  /// Returns the owner for a watch on `root`. A machine that sets a watch again after a reconnect gets the same owner.
  [[nodiscard]] std::weak_ptr<const void> owner_of(const std::string& root) {
    ZKRECIPES_EXPECT(!releasing_);  // The server would keep a later watch for ever.
    for (const auto& known : roots_) {
      if (*known == root) return known;
    }
    return roots_.emplace_back(std::make_shared<const std::string>(root));
  }

  /// Destroys the oldest owner after the machine has finished. Returns the root whose watch the client can now remove.
  [[nodiscard]] std::optional<std::string> release_next() {
    releasing_ = true;
    if (roots_.empty()) return std::nullopt;
    auto root = *roots_.front();
    roots_.erase(roots_.begin());
    return root;
  }

 private:
  std::vector<std::shared_ptr<const std::string>> roots_;  ///< Each string is also the owner of its watch.
  bool releasing_ = false;
};

}  // namespace zkr::recipes
