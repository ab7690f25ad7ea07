#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kit/size_estimate.hpp"

namespace zkr::recipes {

/// Limits the size of the replies to batched reads.
///
/// A server holds several copies of a `multiRead` reply in memory, and most releases do not limit the reply's size. Asking
/// for the sizes in advance would cost a request per znode. This class therefore estimates a znode's size from earlier reads
/// of its siblings and of other znodes at the same depth. Without such reads, it assumes the default `jute.maxbuffer`.
///
/// The class is not thread-safe.
class read_budget {
 public:
  /// The most data that the reads in one request, or all reads in flight, are expected to return.
  static constexpr std::size_t most_bytes = std::size_t{4} << 20U;

  /// Counts a read as in flight, unless the reads in flight would then exceed the budget. A single read always fits.
  ///
  /// @return False if the read does not fit.
  [[nodiscard]] bool admit(std::string_view path);
  /// Records that a znode has just been written, by adding a sample of size 0 to the size estimate for its siblings. The
  /// lower estimate admits more reads at once. Otherwise a reader could not keep up with the writers in a new directory.
  void note_write(std::string_view path);
  /// Forgets the reads in flight, so that the whole budget is free again. It is called for urgent reads, which cannot wait
  /// for earlier replies. Those reads go into a separate request, so no single reply exceeds the budget.
  void overdraw() noexcept;
  /// Records the reply to a read that was admitted. `bytes` is the size of the data, or empty if the read failed.
  void settle(std::string_view path, std::optional<std::size_t> bytes);
  /// Forgets all sizes, because they may have changed unnoticed.
  void forget_sizes() noexcept;

 private:
  /// Znodes that are expected to have similar sizes.
  struct group {
    size_estimate size;
    std::size_t in_flight = 0;
  };
  static constexpr std::size_t most_parents = 1024;

  group& siblings_of(std::string_view path);

  std::map<std::string, group, std::less<>> by_parent_;
  std::vector<group> by_depth_;
};

}  // namespace zkr::recipes
