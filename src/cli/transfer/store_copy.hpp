#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "cli/transfer/node_source.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// The one rule for copying a configuration store: its index is written last, after its checksum has been verified. A
/// reader of the target therefore finds the former configuration or the whole new one, whenever the copy stops.
class store_copy {
 public:
  /// For the entry of each index, the paths of the pieces that the copy would overwrite.
  using changed_stores = std::map<std::size_t, std::set<std::string>>;

  /// Reads stores from the source, and rejects those in which the current generation is damaged, or a generation that would
  /// overwrite a piece.
  [[nodiscard]] result<void> verify(node_source& from, const changed_stores& stores);
  /// Returns whether a znode is an index, which has to wait for `release`.
  [[nodiscard]] bool hold(std::size_t which, const exported_node& node);
  /// Returns the indexes that may be written now, with their verified data. It rejects those whose pieces the target lacks.
  [[nodiscard]] result<std::map<std::size_t, exported_node>> release(operations target);

  /// Returns the target paths of the rejected stores.
  [[nodiscard]] const std::set<std::string>& rejected() const noexcept { return rejected_; }
  /// Whether a target path belongs to a rejected store.
  [[nodiscard]] bool leaves_out(std::string_view path) const;
  /// Fails if a store was rejected.
  [[nodiscard]] result<void> check(std::string_view verb) const;

 private:
  std::map<std::size_t, std::string> verified_;  ///< The data of each intact index.
  std::map<std::size_t, exported_node> held_;
  std::set<std::string> rejected_;
};

}  // namespace zkr::cli
