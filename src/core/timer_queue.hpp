#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "zkrecipes/scheduler.hpp"

namespace zkr::detail {

/// A priority queue of work, ordered by time and then by arrival. It is not thread-safe.
///
/// A heap of small entries refers to slots. A slot holds the work and the position of its entry, so that work can be
/// cancelled. Both vectors keep their capacity, so `add` allocates only when the queue reaches a new maximum size.
template <typename Work = unique_function<void()>>
class timer_queue {
 public:
  scheduler::timer add(time_point at, Work work) {
    if (free_ == none) {
      slots_.emplace_back();
      free_ = static_cast<std::uint32_t>(slots_.size() - 1);
    }
    heap_.emplace_back();
    const auto which = free_;
    auto& one = slots_[which];
    free_ = one.place;  // the next free slot
    one.work = std::move(work);
    sift_up(heap_.size() - 1, {at, ++arrivals_, which});
    return scheduler::timer{one.generation} << half | (which + 1);
  }

  /// Removes and returns the work, so that the caller chooses where it is destroyed. The result is empty if the
  /// work is gone.
  Work take(scheduler::timer id) noexcept {
    const auto which = static_cast<std::uint32_t>(id) - 1;
    if (which >= slots_.size() || slots_[which].generation != id >> half) return {};
    return remove(which);
  }

  [[nodiscard]] std::optional<time_point> next() const noexcept {
    return heap_.empty() ? std::nullopt : std::optional(heap_.front().at);
  }

  /// Removes and returns the earliest work that is due at `now`, or an empty value.
  Work pop_due(time_point now) noexcept {
    if (heap_.empty() || heap_.front().at > now) return {};
    return remove(heap_.front().slot);
  }

  [[nodiscard]] std::size_t size() const noexcept { return heap_.size(); }

 private:
  static constexpr auto none = std::numeric_limits<std::uint32_t>::max();
  static constexpr unsigned half = 32;  // A timer ID is (generation << half) | (slot index + 1).

  struct slot {
    Work work = {};
    std::uint32_t place = none;    // its entry's index in the heap, or the next free slot if it is free
    std::uint32_t generation = 0;  // incremented for each reuse, so that a stale ID finds nothing
  };
  struct entry {
    time_point at;
    std::uint64_t arrival = 0;
    std::uint32_t slot = none;

    [[nodiscard]] bool before(const entry& other) const noexcept {
      return at != other.at ? at < other.at : arrival < other.arrival;
    }
  };

  Work remove(std::uint32_t which) noexcept {
    auto& one = slots_[which];
    auto work = std::move(one.work);
    const auto hole = one.place;
    one.place = free_;
    ++one.generation;
    free_ = which;
    const auto last = heap_.back();
    heap_.pop_back();
    if (hole < heap_.size()) {
      if (hole > 0 && last.before(heap_[(hole - 1) / 2])) {
        sift_up(hole, last);
      } else {
        sift_down(hole, last);
      }
    }
    return work;
  }

  void put(std::size_t place, const entry& one) noexcept {
    heap_[place] = one;
    slots_[one.slot].place = static_cast<std::uint32_t>(place);
  }
  /// Sifts `one` up from `hole` to its position in the heap.
  void sift_up(std::size_t hole, const entry& one) noexcept {
    while (hole > 0) {
      const auto above = (hole - 1) / 2;
      if (!one.before(heap_[above])) break;
      put(hole, heap_[above]);
      hole = above;
    }
    put(hole, one);
  }
  /// Sifts `one` down from `hole` to its position in the heap.
  void sift_down(std::size_t hole, const entry& one) noexcept {
    for (;;) {
      auto below = hole * 2 + 1;
      if (below >= heap_.size()) break;
      if (below + 1 < heap_.size() && heap_[below + 1].before(heap_[below])) ++below;
      if (!heap_[below].before(one)) break;
      put(hole, heap_[below]);
      hole = below;
    }
    put(hole, one);
  }

  std::vector<entry> heap_;
  std::vector<slot> slots_;
  std::uint32_t free_ = none;
  std::uint64_t arrivals_ = 0;
};

}  // namespace zkr::detail
