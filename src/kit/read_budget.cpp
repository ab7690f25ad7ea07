#include "kit/read_budget.hpp"

#include <algorithm>

#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

std::size_t depth_of_path(std::string_view path) noexcept {
  return static_cast<std::size_t>(std::count(path.begin(), path.end(), '/'));
}

}  // namespace

read_budget::group& read_budget::siblings_of(std::string_view path) {
  auto parent = by_parent_.find(parent_path(path));
  if (parent == by_parent_.end()) {
    if (by_parent_.size() >= most_parents) {
      std::erase_if(by_parent_, [](const auto& one) { return one.second.in_flight == 0; });
    }
    parent = by_parent_.emplace(parent_path(path), group{}).first;
  }
  return parent->second;
}

bool read_budget::admit(std::string_view path) {
  const auto depth = depth_of_path(path);
  if (by_depth_.size() <= depth) by_depth_.resize(depth + 1);
  auto& siblings = siblings_of(path);
  std::size_t others = 0;
  for (const auto& level : by_depth_) others += level.in_flight * level.size.expected();
  const auto with_siblings = (siblings.in_flight + 1) * siblings.size.expected();
  const bool alone = std::all_of(by_depth_.begin(), by_depth_.end(), [](const group& of) { return of.in_flight == 0; });
  if (!alone && (with_siblings > most_bytes || others + by_depth_[depth].size.expected() > most_bytes)) return false;
  ++siblings.in_flight;
  ++by_depth_[depth].in_flight;
  return true;
}

void read_budget::note_write(std::string_view path) { siblings_of(path).size.add(0); }

void read_budget::overdraw() noexcept {
  for (auto& [path, siblings] : by_parent_) siblings.in_flight = 0;
  for (auto& level : by_depth_) level.in_flight = 0;
}

void read_budget::settle(std::string_view path, std::optional<std::size_t> bytes) {
  const auto count = [bytes](group& in) {
    if (in.in_flight > 0) --in.in_flight;
    if (bytes) in.size.add(*bytes);
  };
  if (const auto depth = depth_of_path(path); depth < by_depth_.size()) count(by_depth_[depth]);
  if (const auto parent = by_parent_.find(parent_path(path)); parent != by_parent_.end()) count(parent->second);
}

void read_budget::forget_sizes() noexcept {
  for (auto& [path, siblings] : by_parent_) siblings.size = {};
  for (auto& level : by_depth_) level.size = {};
}

}  // namespace zkr::recipes
