#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "cli/bulk/request_window.hpp"

namespace zkr::cli {

/// Deletes znodes unconditionally, many in one transaction. It is not an error if a znode is already gone.
class znode_deleter {
 public:
  enum class grouping {
    any,       ///< If a transaction fails, its znodes are deleted one by one.
    together,  ///< The transactions are as large as possible. If one fails, its znodes stay.
  };

  /// Returns whether one transaction can delete that many znodes, whose paths have `path_bytes` in total.
  [[nodiscard]] static bool fit_together(std::size_t znodes, std::size_t path_bytes, grouping how);

  /// @param timeout  See request_window.
  /// @param goes_on  Is called before each transaction, with its number of znodes. If it returns false, the work is cancelled.
  znode_deleter(operations on, std::optional<duration> timeout, std::function<bool(std::size_t)> goes_on)
      : on_(std::move(on)), timeout_(timeout), goes_on_(std::move(goes_on)), window_(on_, timeout, 4) {}

  /// @param paths  Children come before their parents. They must live until finish() has returned.
  void send(std::span<const std::string_view> paths, grouping how = grouping::any);
  [[nodiscard]] result<void> finish() { return window_.finish(); }

  std::size_t removed = 0;
  std::size_t unknown = 0;  ///< The number of znodes whose deletion has an unknown outcome.
  std::string first_left;   ///< A znode that could not be deleted because it still has children, or "".

 private:
  void delete_singly(std::span<const std::string_view> paths, bool may_be_deleted);

  operations on_;
  std::optional<duration> timeout_;
  std::function<bool(std::size_t)> goes_on_;
  request_window window_;
};

}  // namespace zkr::cli
