#pragma once

#include <map>
#include <optional>
#include <stop_token>
#include <string>

#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"

namespace zkr::cli {

struct scanned_tree;
using znode_versions = std::map<std::string, std::int32_t>;

/// `zkr rm -r`: deletes trees, after it has taken their locks from the holders.
class tree_removal {
 public:
  /// @param is_break  The tree is a reservation that the operator takes from its owner.
  tree_removal(const connection_settings& settings, client& with, bool is_break = false)
      : settings_(settings), with_(with), is_break_(is_break) {}

  /// Fails if the session ends, if a holder does not respond, or if other clients keep refilling the tree for
  /// --timeout. It reports each request to a holder on standard error.
  [[nodiscard]] result<void> remove(const std::string& root);
  [[nodiscard]] bool was_interrupted();
  /// Whether remove() has failed because the server did not respond in time.
  [[nodiscard]] bool is_server_silent() const noexcept { return is_server_silent_; }
  /// Returns a summary of the last call of remove(), such as "deleted 3 znodes". It is empty if nothing was deleted.
  [[nodiscard]] std::string done() const;

 private:
  [[nodiscard]] result<void> remove_in_rounds(const std::string& root);
  /// Deletes the expired reservations, and removes them from `tree`. @return False if a reservation may still exist.
  [[nodiscard]] result<bool> delete_expired(operations on, const znode_versions& expired, scanned_tree& tree);
  [[nodiscard]] result<bool> delete_tree(const operations& on, const scanned_tree& tree, bool at_once);
  /// Returns the signal source. After the first call, a signal no longer kills the process, so the command can undo its
  /// changes to a lock.
  signal_source& signals();

  const connection_settings& settings_;
  client& with_;
  bool is_break_;
  std::optional<signal_source> signals_;
  std::stop_source stop_;
  std::size_t removed_ = 0;
  bool is_count_exact_ = true;
  bool is_server_silent_ = false;
};

}  // namespace zkr::cli
