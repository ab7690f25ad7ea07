#pragma once

#include <functional>
#include <vector>

#include "zkrecipes/recipes/membership.hpp"

namespace zkr::recipes {

/// Compares two lists that are sorted by ID, and calls `report(type, element)` for each difference. The element comes
/// from `before` for `left`, and from `now` for all other types.
///
/// @param id Returns an element's ID.
/// @param life Returns a value that differs between two incarnations of one ID.
/// @param content Returns the part that one incarnation can update.
template <typename T, typename Id, typename Life, typename Content, typename Report>
void for_each_difference(const std::vector<T>& before, const std::vector<T>& now, Id id, Life life, Content content,
                         Report report) {
  auto was = before.begin();
  auto is = now.begin();
  while (was != before.end() || is != now.end()) {
    if (is == now.end() || (was != before.end() && std::invoke(id, *was) < std::invoke(id, *is))) {
      report(member_event_type::left, *was++);
    } else if (was == before.end() || std::invoke(id, *is) < std::invoke(id, *was)) {
      report(member_event_type::joined, *is++);
    } else {
      if (std::invoke(life, *was) != std::invoke(life, *is)) {
        report(member_event_type::bounced, *is);
      } else if (!(std::invoke(content, *was) == std::invoke(content, *is))) {
        report(member_event_type::updated, *is);
      }
      ++was;
      ++is;
    }
  }
}

}  // namespace zkr::recipes
