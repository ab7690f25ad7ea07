#pragma once

#include <optional>
#include <stop_token>
#include <string>

#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"

namespace zkr::cli {

/// `zkr rm -r`: deletes trees, after it has taken their locks from the holders.
class tree_removal {
 public:
  tree_removal(const connection_settings& settings, client& with) : settings_(settings), with_(with) {}

  /// Takes as long as it needs, but fails if the session ends. It reports on standard error what it asks of holders.
  [[nodiscard]] result<void> remove(const std::string& root);
  [[nodiscard]] bool was_interrupted();

 private:
  [[nodiscard]] result<void> remove_in_rounds(const std::string& root);
  /// From the first call on, a signal no longer kills the process, so that it can undo what it has done to a lock.
  signal_source& signals();

  const connection_settings& settings_;
  client& with_;
  std::optional<signal_source> signals_;
  std::stop_source stop_;
};

}  // namespace zkr::cli
