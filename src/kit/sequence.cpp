#include <algorithm>

#include "core/ascii.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::recipes {
namespace {

using zkr::detail::own_pattern_in;
using zkr::detail::sequence_width;

/// Returns a - b with 32-bit wraparound.
std::int32_t sequence_distance(std::int32_t a, std::int32_t b) noexcept {
  return static_cast<std::int32_t>(static_cast<std::uint32_t>(a) - static_cast<std::uint32_t>(b));
}

std::optional<std::int32_t> parse_sequence_number(std::string_view text) {
  std::int32_t number = 0;
  if (!zkr::detail::parse_into(text, number)) return std::nullopt;
  // Accept only the server's format: padded to ten characters, and longer only if the number needs eleven.
  constexpr std::int32_t widest_in_ten = -999'999'999;
  const std::size_t width = number < widest_in_ten ? sequence_width + 1 : sequence_width;
  if (text.size() != width) return std::nullopt;
  return number;
}

}  // namespace

std::optional<std::int32_t> parse_sequence(std::string_view name, std::string_view pattern) {
  const auto at = pattern.empty() ? 0 : name.rfind(pattern);
  if (at == std::string_view::npos) return std::nullopt;
  const auto number = parse_sequence_number(name.substr(at + pattern.size()));
  if (number || own_pattern_in(name, pattern).empty()) return number;
  return parse_sequence_number(name.substr(name.size() - sequence_width));
}

bool sequence_before(std::int32_t a, std::int32_t b) noexcept { return sequence_distance(a, b) < 0; }

contender_list sort_contenders(const std::vector<std::string>& names, const std::vector<std::string>& patterns) {
  contender_list list;
  for (const auto& name : names) {
    std::optional<std::int32_t> sequence;
    for (auto pattern = patterns.begin(); pattern != patterns.end() && !sequence; ++pattern) {
      sequence = parse_sequence(name, *pattern);
    }
    if (sequence) {
      list.ordered.push_back({name, *sequence});
    } else {
      list.unknown.push_back(name);
    }
  }
  std::sort(list.unknown.begin(), list.unknown.end());
  if (list.ordered.empty()) return list;

  // Sorts the contenders by the distance of their sequence numbers from `origin`, which handles wraparound.
  // sequence_before() handles wraparound too, but is not a total order for arbitrary numbers. std::sort needs a total order,
  // and other clients can create children with any number.
  const auto origin = list.ordered.front().sequence;
  std::sort(list.ordered.begin(), list.ordered.end(), [origin](const contender& a, const contender& b) {
    const auto from_a = sequence_distance(a.sequence, origin);
    const auto from_b = sequence_distance(b.sequence, origin);
    return from_a != from_b ? from_a < from_b : a.name < b.name;
  });
  return list;
}

std::string protected_name(std::string_view uuid, std::string_view name) {
  std::string text = "_c_";
  text.reserve(text.size() + uuid.size() + 1 + name.size());
  return text.append(uuid).append("-").append(name);
}

}  // namespace zkr::recipes
