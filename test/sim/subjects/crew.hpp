#pragma once

#include <algorithm>
#include <charconv>
#include <deque>
#include <vector>

#include "zkrecipes/testing/exploration_work.hpp"

namespace zkr::testing {

/// Those who take part in a work. Who has left stays in memory: handlers of his may still be called.
template <typename Member>
class crew {
 public:
  /// Makes a member of a place, and what else it takes.
  template <typename... More>
  Member& join(const work_place& at, More&&... more) {
    auto& one = ever_.emplace_back(at, std::forward<More>(more)...);
    if (here_.size() <= at.number) here_.resize(at.number + 1);
    here_[at.number] = &one;
    return one;
  }
  [[nodiscard]] Member& operator[](std::size_t who) const { return *here_[who]; }
  [[nodiscard]] std::size_t size() const noexcept { return here_.size(); }
  [[nodiscard]] auto begin() const noexcept { return here_.begin(); }
  [[nodiscard]] auto end() const noexcept { return here_.end(); }
  template <typename Condition>
  [[nodiscard]] bool all(Condition condition) const {
    return std::all_of(begin(), end(), [&](const Member* one) { return condition(*one); });
  }

 private:
  std::deque<Member> ever_;
  std::vector<Member*> here_;  ///< The last one of each number.
};

/// The number that a node holds as text; -1 where there is none.
[[nodiscard]] inline std::int64_t number_at(const simulation& world, std::string_view path) {
  const auto found = world.find(path);
  std::int64_t number = -1;
  if (found) (void)std::from_chars(found->data.data(), found->data.data() + found->data.size(), number);
  return number;
}

}  // namespace zkr::testing
