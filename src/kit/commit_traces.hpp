#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "zkrecipes/node.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::recipes {

/// The evidence of a transaction on one znode, which lasts until another transaction overwrites it.
struct commit_trace {
  std::string path;
  bool of_children = false;  ///< It created a sequential child of the znode, or deleted a child.
  std::string data = {};     ///< Otherwise, the data that it wrote last.

  /// Returns true if the transaction with this zxid has left this trace on `found`.
  [[nodiscard]] bool is_on(const node& found, std::int64_t zxid) const {
    return of_children ? found.stat.pzxid == zxid : found.stat.mzxid == zxid && found.data == data;
  }
};

/// Returns the traces of all operations of a transaction but the last, which writes the marker.
[[nodiscard]] std::vector<commit_trace> traces_before_marker(const transaction& writes);

}  // namespace zkr::recipes
