#include "recipes/common/contenders/sharing.hpp"

#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {

std::string_view why_no_own_pattern(std::string_view pattern) {
  const auto has = [pattern](std::string_view part) { return pattern.find(part) != std::string_view::npos; };
  if (pattern.empty()) return {};
  if (has("/") || !check_path(std::string("/x").append(pattern))) return "must be valid in the name of a znode";
  if (pattern == "-" || (pattern.back() >= '0' && pattern.back() <= '9'))
    return "must not end in a digit or be a single hyphen, because the sequence number follows it";
  if (has(reader_pattern) || has(kazoo_reader_pattern) || has(lease_pattern))
    return "must not contain __READ__, __rlock__ or lease-, which mark holders that are not exclusive";
  return {};
}

void share_queue(contender_settings& queue, const std::vector<std::string>& extra_patterns,
                 const std::string& own_pattern) {
  auto& patterns = queue.patterns;
  queue.has_own_pattern = !own_pattern.empty() && own_pattern != patterns.front();
  if (queue.has_own_pattern) patterns.insert(patterns.begin(), own_pattern);
  patterns.insert(patterns.end(), extra_patterns.begin(), extra_patterns.end());
  // With custom patterns, waiters must list the queue. They cannot trust the name that a releasing holder writes into the
  // parent's data. That holder may not know the patterns, and so may have overlooked an earlier contender.
  if (queue.has_own_pattern || !extra_patterns.empty()) queue.marks_from.reset();
}

}  // namespace zkr::recipes
