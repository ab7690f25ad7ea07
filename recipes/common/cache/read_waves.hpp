#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace zkr::recipes {

/// Tells how far a cache has caught up while events keep arriving. PROTOCOL.md has the argument.
///
/// Each request belongs to a numbered *wave*. A request that follows from a reply stays in the wave of that reply. The
/// current wave takes no more events after its first reply, so it ends however steadily others write.
class read_waves {
 public:
  using number = std::uint64_t;
  /// The cache has all that the events up to this wave have reported, and so every change up to the zxid.
  struct progress {
    number wave = 0;
    std::int64_t zxid = 0;
  };

  /// Returns the wave that an event joins now.
  [[nodiscard]] number open() const noexcept { return is_closed_ ? number_ + 1 : number_; }
  [[nodiscard]] bool is_idle() const noexcept { return current_.requests == 0 && next_.requests == 0; }

  /// Starts a comparison of the whole tree. Earlier requests and progress no longer count.
  void restart() noexcept {
    number_ += 2;
    current_ = {};
    next_ = {};
    is_closed_ = false;
    previous_.reset();
    mark_.reset();
  }
  /// @param seen The highest zxid that a reply has shown.
  void add(number to, std::int64_t seen) noexcept {
    if (to > number_ && !mark_) mark_ = seen;
    ++of(to).requests;
  }
  void answered(number in) noexcept {
    is_closed_ = true;
    --of(in).requests;
  }
  /// A retry can fall behind the next wave. That wave then has to read the znodes that the retry discovers.
  void retried(number in) noexcept { of(in).has_retries = true; }

  /// Moves on if the current wave has ended, and returns what is complete then.
  [[nodiscard]] std::optional<progress> advance(std::int64_t seen) noexcept {
    if (current_.requests != 0) return std::nullopt;
    const bool idle = is_idle();
    const auto reached = idle ? progress{open(), seen} : progress{number_, mark_.value_or(seen)};
    const auto complete = current_.has_retries && !idle ? previous_ : reached;
    previous_ = reached;
    number_ = reached.wave + 1;
    current_ = std::exchange(next_, {});
    is_closed_ = !idle;
    mark_.reset();
    return complete;
  }

 private:
  struct wave {
    std::size_t requests = 0;  ///< Queued or in flight.
    bool has_retries = false;
  };
  wave& of(number which) noexcept { return which <= number_ ? current_ : next_; }

  number number_ = 1;
  wave current_;
  wave next_;
  bool is_closed_ = false;
  std::optional<std::int64_t> mark_;  ///< The highest zxid that was seen before the first event of the next wave.
  std::optional<progress> previous_;
};

}  // namespace zkr::recipes
