#pragma once

#include <string>

#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/status/config_status.hpp"

namespace zkr::cli {

/// Fails with a message if `path` is one of the znodes in which a configuration store keeps its data. @return an exit status.
[[nodiscard]] inline int reject_config_store(client& with, const std::string& path) {
  const auto store = config_store_of(with, path);
  if (!store) return exit_status::ok;
  return exit_with(exit_status::failure,
                   "{0} holds the internal data of a configuration store, and changing it would damage the store; use "
                   "zkr config set {1} KEY=VALUE or zkr config publish {1}",
                   printable(path), printable(shell_word(*store)));
}

}  // namespace zkr::cli
