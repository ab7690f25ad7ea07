#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "cli/files/line_reader.hpp"
#include "cli/transfer/node_source.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::cli {

/// The znodes in a file that `zkr export` has written.
class import_file final : public node_source {
 public:
  /// Reads and checks the whole file.
  /// @param name   the file, or "-" for standard input.
  /// @param under  the znode below which the paths go.
  /// @param allow_incomplete  accept an export from which lines are missing.
  /// @par Errors   The detail of an error is a whole message that names the file and the line.
  static result<import_file> open(const std::string& name, const std::string& under, bool allow_incomplete);

  /// Returns a warning if lines were added to an export or removed from it, and otherwise "".
  [[nodiscard]] std::string edit_warning() const;
  /// Returns the znodes of reservations and pauses, which are not among the entries. A file has no stat for them.
  [[nodiscard]] const std::vector<tree_node>& holds() const noexcept { return holds_; }

  void expect(std::vector<std::size_t> /*which*/) override {}
  /// @par Errors  io_error: the file has changed.
  [[nodiscard]] result<exported_node> read(std::size_t which) override;
  [[nodiscard]] result<acl_list> acl(std::size_t which) override;

 private:
  explicit import_file(line_reader lines) : lines_(std::move(lines)) {}

  void add(const exported_node& node, line_reader::position at, const std::string& under);
  void infer_counters();

  line_reader lines_;
  std::vector<tree_node> holds_;
  std::vector<std::size_t> hashes_;  ///< Of each line by its number, to detect that the file changes.
  std::size_t started_exports_ = 0;
  std::size_t ended_exports_ = 0;
  std::uint64_t announced_ = 0;  ///< The number of znodes according to the last lines of exports.
  bool has_counters_ = false;
  /// For each parent of znodes with sequential names: the number after the highest of them.
  std::unordered_map<std::string, std::int64_t> named_counters_;
};

}  // namespace zkr::cli
