#include "recipes/common/contenders/contender_listing.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "client/holder_names.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"

namespace zkr::recipes {
namespace {

/// Whether `pattern` starts a word in `name`. For example, `lock-` starts no word in `block-0000000001`. A pattern that
/// starts with `_` always counts, because kazoo puts such patterns directly after a UUID.
bool has_whole_pattern(std::string_view name, std::string_view pattern) {
  const auto at = name.rfind(pattern);
  if (at == 0 || pattern.starts_with('_') || !zkr::detail::own_pattern_in(name, pattern).empty()) return true;
  return name[at - 1] == '-' || name[at - 1] == '_';
}

std::optional<foreign_contender> as_foreign_contender(const std::string& name) {
  for (const auto pattern : all_patterns) {
    if (pattern == lease_pattern) continue;  // A semaphore's leases are in a directory of their own.
    const auto sequence = parse_sequence(name, pattern);
    if (sequence && has_whole_pattern(name, pattern)) return foreign_contender{{name, *sequence}, pattern};
  }
  return std::nullopt;
}

std::optional<std::int32_t> trailing_sequence(std::string_view name) {
  if (name.size() < zkr::detail::sequence_width) return std::nullopt;
  const auto sequence = parse_sequence(name.substr(name.size() - zkr::detail::sequence_width), {});
  return sequence >= 0 ? sequence : std::nullopt;
}

}  // namespace

contender_listing sort_queue(const std::vector<std::string>& names, const std::vector<std::string>& patterns,
                             bool is_reader) {
  auto sorted = sort_contenders(names, patterns);
  contender_listing all{std::move(sorted.ordered), {}, {}};
  for (auto& name : sorted.unknown) {
    all.has_leases = all.has_leases || name == lease_directory;
    if (auto other = as_foreign_contender(name)) {
      if (!is_reader || other->pattern != kazoo_reader_pattern) all.foreign.push_back(*std::move(other));
    } else if (const auto sequence = trailing_sequence(name)) {
      all.unknown.push_back({std::move(name), *sequence});
    }
  }
  if (all.foreign.empty()) return all;
  std::vector<std::string> contenders;
  contenders.reserve(all.ordered.size() + all.foreign.size());
  for (auto& one : all.ordered) contenders.push_back(std::move(one.name));
  for (const auto& one : all.foreign) contenders.push_back(one.name);
  auto known = patterns;
  known.insert(known.end(), all_patterns.begin(), all_patterns.end());
  all.ordered = sort_contenders(contenders, known).ordered;
  return all;
}

contender_listing sort_election(const std::vector<std::string>& names, const std::vector<std::string>& patterns) {
  if (std::ranges::none_of(names, zkr::detail::belongs_to_pause)) return sort_queue(names, patterns);
  std::vector<std::string> pause;
  std::vector<std::string> others;
  std::ranges::partition_copy(names, std::back_inserter(pause), std::back_inserter(others),
                              zkr::detail::belongs_to_pause);
  auto all = sort_queue(others, patterns);
  all.pause = std::move(pause);
  return all;
}

}  // namespace zkr::recipes
