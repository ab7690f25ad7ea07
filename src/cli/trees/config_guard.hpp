#pragma once

#include <fmt/format.h>

#include <string>

#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/status/config_status.hpp"

namespace zkr::cli {

/// Says why a command does not change `path`, which is the index or a piece of `store`.
[[nodiscard]] inline std::string store_refusal(const std::string& path, const std::string& store) {
  return fmt::format(
      "{0} holds the internal data of a configuration store, and changing it would damage the store; use "
      "zkr config set {1} KEY=VALUE or zkr config publish {1}, or delete the whole store first with zkr rm -r {1}",
      path, shell_word(store));
}

/// Fails with a message if `path` is one of the znodes in which a configuration store keeps its data. @return an exit status.
[[nodiscard]] inline int reject_config_store(const operations& with, const std::string& path) {
  const auto store = config_store_of(with, path);
  if (!store) return complain(store.error());
  if (store->empty()) return exit_status::ok;
  return exit_with(exit_status::failure, "{}", printable(store_refusal(path, *store)));
}

}  // namespace zkr::cli
