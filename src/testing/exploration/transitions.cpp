#include "zkrecipes/testing/transitions.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace zkr::testing {
namespace {

bool same_place(const transition& a, const transition& b) noexcept {
  return a.from.data() == b.from.data() && a.event.data() == b.event.data() && a.to.data() == b.to.data() &&
         a.outcome.data() == b.outcome.data() && a.machine.data() == b.machine.data();
}

std::size_t hash_of(const transition& one) noexcept {
  std::uint64_t sum = 0;
  for (const auto* word : {one.from.data(), one.event.data(), one.outcome.data(), one.to.data()}) {
    sum = (sum ^ reinterpret_cast<std::uintptr_t>(word)) * 0x9E3779B97F4A7C15U;
  }
  return static_cast<std::size_t>(sum >> 32U);
}

}  // namespace

void transition_set::add(const transition& one, std::size_t times) {
  if (used_ * 4 >= slots_.size() * 3) grow();
  for (auto at = hash_of(one);; ++at) {
    auto& slot = slots_[at & (slots_.size() - 1)];
    if (slot.times == 0) {
      slot.what = one;
      ++used_;
    } else if (!same_place(slot.what, one)) {
      continue;
    }
    slot.times += times;
    return;
  }
}

void transition_set::add(const transition_set& other) {
  for (const auto& slot : other.slots_) {
    if (slot.times != 0) add(slot.what, slot.times);
  }
}

void transition_set::grow() {
  constexpr std::size_t at_first = 128;
  const auto old = std::exchange(slots_, std::vector<count>(std::max(at_first, slots_.size() * 2)));
  used_ = 0;
  for (const auto& slot : old) {
    if (slot.times != 0) add(slot.what, slot.times);
  }
}

std::vector<transition_set::count> transition_set::all() const {
  std::vector<count> found;
  for (const auto& slot : slots_) {
    if (slot.times != 0) found.push_back(slot);
  }
  std::sort(found.begin(), found.end(), [](const count& a, const count& b) { return a.what < b.what; });
  std::vector<count> merged;  // equal strings may have different addresses
  for (const auto& one : found) {
    if (!merged.empty() && merged.back().what == one.what) {
      merged.back().times += one.times;
    } else {
      merged.push_back(one);
    }
  }
  return merged;
}

}  // namespace zkr::testing
