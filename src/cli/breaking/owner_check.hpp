#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// Whether `znode` belongs to a zkr that runs this process as its command, at any depth.
[[nodiscard]] bool runs_under(const std::string& znode);

/// Finds out whether deleting an ephemeral znode would let another process work beside its owner. It changes nothing.
///
/// @par Errors  invalid_state, with the way out, if it would. Also the errors of requests.
class owner_check {
 public:
  explicit owner_check(operations on) : on_(std::move(on)) {}

  /// For a znode that is deleted by itself, without asking anyone. `stat` is the reply of exists().
  [[nodiscard]] result<void> check_single(const std::string& path, const result<stat_t>& stat);
  /// For all ephemeral znodes of the tree at `root`. It leaves out the owners that a takeover deals with.
  [[nodiscard]] result<void> check_tree(const std::string& root,
                                        const std::map<std::string, stat_t, std::less<>>& ephemerals);

 private:
  [[nodiscard]] result<void> check_unaskable(const std::string& path, std::string_view root);
  [[nodiscard]] result<void> check_worker(const std::string& path);
  [[nodiscard]] result<void> check_partition(const std::string& path);
  [[nodiscard]] result<void> check_stranger(const std::string& path, bool is_queue_taken);
  /// Lists each directory once. One that does not exist is empty.
  [[nodiscard]] result<const std::vector<std::string>*> names_in(const std::string& directory);

  operations on_;
  std::map<std::string, std::vector<std::string>> names_;
  /// The own patterns in each directory that has been searched for contenders, and whether it has any contender.
  std::map<std::string, std::pair<std::vector<std::string>, bool>> queues_;
};

}  // namespace zkr::cli
