#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"

// The arguments and entry points of find, grep, watch and edit. Each function returns the tool's exit status.
namespace zkr::cli {

struct find_request {
  std::string path;
  std::string name;  ///< A pattern.
  bool ephemeral = false;
  /// A session ID. 0, which JSON output shows for an unknown owner, matches no znode.
  std::optional<std::int64_t> owner;
  bool empty = false;
  bool world_writable = false;
  std::optional<std::uint64_t> larger;  ///< Bytes.
  std::optional<duration> older;
  std::optional<duration> newer;
  bool json_text = false;
  bool ends_with_nul = false;
};
int find_nodes(const connection_settings& settings, const find_request& wanted);

struct grep_request {
  std::string pattern;
  std::string path;
  bool is_fixed = false;
  bool ignores_case = false;
  bool names_only = false;
};
int grep_nodes(const connection_settings& settings, const grep_request& wanted);

struct watch_request {
  std::string path;
  bool tree = false;
  bool json_text = false;
  std::string command;   ///< A shell command, or "" for none.
  bool retries = false;  ///< Run `command` again if it fails.
};
int watch_nodes(const connection_settings& settings, const watch_request& asked, const inherited_signals& signals);

int edit_node(const connection_settings& settings, const std::string& path, const inherited_signals& signals);

}  // namespace zkr::cli
