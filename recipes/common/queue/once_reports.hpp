#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <utility>

namespace zkr::recipes {

/// Remembers what has been reported, so that a lasting condition is not reported at every acquisition.
class once_reports {
 public:
  /// Returns true at the first call with a topic. To bound its memory, the object forgets all topics if there are many.
  [[nodiscard]] bool is_news(std::string topic) {
    constexpr std::size_t most_topics = 1024;
    if (topics_.contains(topic)) return false;
    if (topics_.size() == most_topics) topics_.clear();
    topics_.insert(std::move(topic));
    return true;
  }

 private:
  std::set<std::string> topics_;
};

}  // namespace zkr::recipes
