#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/recipes/kit/sequence.hpp"

namespace zkr::recipes {

/// A contender of another kind of lock or election. Its name has a pattern that this library knows, but that this recipe
/// does not use. Its owner may not wait for our contenders.
struct foreign_contender : contender {
  std::string_view pattern;
};

/// The children of a lock or an election.
struct contender_listing {
  std::vector<contender> ordered;          ///< All contenders, oldest first. The foreign ones are among them.
  std::vector<foreign_contender> foreign;  ///< In no particular order.
  std::vector<contender> unknown;          ///< The other children whose names end in a sequence number.
  std::vector<std::string> pause = {};     ///< The znodes of an election's pause. Only sort_election() fills this.
  bool has_leases = false;                 ///< Whether a child is named `leases`, as in a semaphore.
};

/// Sorts the children of a queue whose own contenders have these `patterns`.
/// @param is_reader  Whether to leave out foreign readers, which do not block a reader.
[[nodiscard]] contender_listing sort_queue(const std::vector<std::string>& names,
                                           const std::vector<std::string>& patterns, bool is_reader = false);
/// Like sort_queue(), but does not count the flag znode of a pause as a contender. A lock on the same path does count it.
[[nodiscard]] contender_listing sort_election(const std::vector<std::string>& names,
                                              const std::vector<std::string>& patterns);

}  // namespace zkr::recipes
