#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "kit/read_budget.hpp"
#include "zkrecipes/node.hpp"
#include "zkrecipes/recipes/kit/actions.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::recipes {

/// Holds the reads that a machine has asked for, and divides them into batches that neither exceed the size of a request
/// nor make the server build too large a reply. It does no I/O and is not thread-safe.
class read_queue {
 public:
  struct read {
    zkr::recipes::tag tag = 0;
    std::string path;
    bool is_small = false;  ///< See read_node::is_small.
  };
  using batch = std::vector<read>;

  void add(read one) { waiting_.push_back(std::move(one)); }
  [[nodiscard]] bool empty() const noexcept { return waiting_.empty(); }
  [[nodiscard]] const read& front() const noexcept { return waiting_.front(); }

  /// Takes the first reads that fit the budget, up to `most`. The result is empty if not even one fits.
  [[nodiscard]] batch take(std::size_t chroot_bytes, std::size_t most);
  /// Like take(), for reads that cannot wait for the replies to earlier ones. The result has at least one read.
  [[nodiscard]] batch take_at_once(std::size_t chroot_bytes, std::size_t most);
  /// Takes all reads, regardless of the budget, to send each in a request of its own.
  [[nodiscard]] batch take_all() noexcept;

  /// Records the reply to a batch.
  void settle(const batch& sent, const result<std::vector<result<node>>>& answers);
  /// Puts a batch back at the front, after settle() has recorded its reply.
  void put_back(batch sent);
  /// See read_budget::note_write().
  void note_write(std::string_view path) { budget_.note_write(path); }
  /// Forgets the sizes of znodes, because they may have changed unnoticed.
  void forget_sizes() noexcept { budget_.forget_sizes(); }

 private:
  batch waiting_;
  read_budget budget_;
};

}  // namespace zkr::recipes
