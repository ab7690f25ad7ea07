#pragma once

#include <string>
#include <variant>

#include "zkrecipes/recipes/machine.hpp"

// What the models of a client and a server have to know of the operations of the recipe kit.
namespace zkr::recipes::testing {

/// Whether it may change nodes.
[[nodiscard]] inline bool is_write(const operation& what) {
  return std::holds_alternative<create_node>(what) || std::holds_alternative<set_data>(what) ||
         std::holds_alternative<remove_node>(what) || std::holds_alternative<commit>(what);
}

/// Whether the leader decides it, so that a server that was behind has caught up when it answers. Like every transaction it is
/// lost with its connection, while reads are sent once more.
[[nodiscard]] inline bool is_transaction(const operation& what) {
  return is_write(what) || std::holds_alternative<fence>(what);
}

/// What the driver answers a transaction whose reply was lost: a fence changes nothing, so nothing is in doubt.
[[nodiscard]] inline error lost_reply(const operation& what) {
  auto why = error(errc::connection_loss);
  if (is_write(what)) why.set_sent(outcome::unknown);
  return why;
}

/// Whether it leaves a watch.
[[nodiscard]] inline bool asks_for_watch(const operation& what) {
  if (const auto* read = std::get_if<read_node>(&what)) return read->watch;
  if (const auto* exists = std::get_if<check_exists>(&what)) return exists->watch;
  if (const auto* list = std::get_if<list_children>(&what)) return list->watch;
  return false;
}

/// Of a read that asks for one.
[[nodiscard]] inline const std::string& watched_path(const operation& what) {
  if (const auto* read = std::get_if<read_node>(&what)) return read->path;
  if (const auto* exists = std::get_if<check_exists>(&what)) return exists->path;
  return std::get<list_children>(what).path;
}

}  // namespace zkr::recipes::testing
