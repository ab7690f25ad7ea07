#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "cli/transfer/node_source.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// Copies configuration stores safely: the index znode of a store is written last, after the checksum has been verified.
/// Wherever the copy stops, a reader of the target therefore finds either the former configuration or the whole new one.
class store_copy {
 public:
  /// Maps the source entry of each store's index znode to the paths of the data pieces that the copy would overwrite.
  using changed_stores = std::map<std::size_t, std::set<std::string>>;

  /// Reads the stores from the source. Rejects a store if its current generation is damaged, or if a damaged generation
  /// would overwrite a piece in the target.
  [[nodiscard]] result<void> verify(node_source& from, const changed_stores& stores);
  /// Returns whether the znode is a store's index. If so, the caller must not write its data before `release` returns it.
  [[nodiscard]] bool hold(std::size_t which, const exported_node& node);
  /// Returns the indexes that may be written now, with their verified data. Rejects a store if the target lacks a piece.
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
