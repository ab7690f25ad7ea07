#pragma once

#include <array>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/status/config_status.hpp"
#include "cli/status/job_status.hpp"
#include "cli/status/partition_status.hpp"
#include "cli/status/queue_status.hpp"

// Chooses the reader for a path.
namespace zkr::cli {

/// The short names by which `zkr overview` groups the recipes.
inline constexpr std::array<std::string_view, 11> recipe_kinds{
    "election", "job", "queue", "group", "service", "registry", "config", "lock", "semaphore", "barrier", "value"};

/// The state and the problems of one recipe.
struct recipe_status {
  std::string path;
  std::string_view recipe;  ///< The recipe's name, which is that of its header file.
  /// Holds std::monostate if the recipe could not be read.
  std::variant<std::monostate, lock_status, job_status, queue_status, group_status, config_status> state = {};
  recipe_findings findings = {};

  /// One of `recipe_kinds`.
  [[nodiscard]] std::string_view kind() const;
  [[nodiscard]] recipe_level level() const;
  /// Returns the number of contenders, members or workers. A job or a configuration counts as one. The result is unset if
  /// the recipe could not be read.
  [[nodiscard]] std::optional<std::size_t> members() const;
  /// The codes of the findings, each once.
  [[nodiscard]] std::vector<std::string_view> finding_codes() const;
  /// Whether the recipe is in a state that is normal for a moment, but a problem if it lasts.
  [[nodiscard]] bool needs_second_look() const;
};

/// Which kinds of recipe may be at a path, judging by the names and the stats of the znodes around that path.
struct recipe_clues {
  bool group = false;
  bool queue = false;
  bool job = false;
  bool lock = false;
  bool claim = false;
  bool config = false;
  bool deserted_brokers = false;
  std::vector<std::string> members = {};  ///< The names of children.
};

/// Whether an error concerns the whole connection, so that further reads would fail too.
[[nodiscard]] bool is_connection_trouble(const error& why);

/// Tries the readers that the clues suggest. Returns nothing if none of them recognizes the path.
/// @param earlier  An earlier result for this path for which needs_second_look() was true, or null.
/// @par Errors  Only those of the connection. Others become findings.
[[nodiscard]] result<std::optional<recipe_status>> read_recipe(client& with, const std::string& path,
                                                               const recipe_clues& clues,
                                                               const recipe_status* earlier = nullptr);

/// Returns the holders and waiters at `path`, whatever its recipe is. It includes those that may not be read.
[[nodiscard]] result<lock_status> read_presence(client& with, const std::string& path);

}  // namespace zkr::cli
