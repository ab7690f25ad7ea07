#pragma once

#include <cstddef>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

namespace zkr::cli {

inline constexpr std::size_t unlimited_columns = std::numeric_limits<std::size_t>::max();

/// The current width of the terminal on standard output, or `unlimited_columns` if the output is a pipe or a file.
[[nodiscard]] std::size_t output_columns();

/// Lays out every table of the tool. Each column is as wide as its widest cell.
///
/// A column that does not fit into the terminal is folded: its cells follow their rows on indented lines, as "TITLE: cell".
/// No cell is shortened. The columns on the left get the room first, so put the short and the important ones there.
class text_table {
 public:
  /// @param titles        A title that starts with '>' aligns its column to the right.
  /// @param least_widths  Empty, or a minimum width for each column. The minimums apply only if the whole table fits.
  explicit text_table(const std::vector<std::string_view>& titles, std::vector<std::size_t> least_widths = {});

  /// Adds a row. Control characters and invalid UTF-8 are escaped, as by printable().
  /// @param cells  At most one for each title.
  /// @param note   Free text that follows the last of these cells, and does not widen any column.
  void add(std::vector<std::string> cells, std::string_view note = {});

  [[nodiscard]] bool empty() const noexcept { return rows_.size() == 1; }
  /// The titles and the rows, in lines of at most `columns`. Without a limit, each row is one line.
  [[nodiscard]] std::string text(std::size_t columns = output_columns()) const;

 private:
  struct row {
    std::vector<std::string> cells;
    std::string note;
  };

  /// Formats a row's cells side by side. Leaves out each column whose entry in `widths` is `unlimited_columns`.
  [[nodiscard]] std::string aligned(const row& one, const std::vector<std::size_t>& widths) const;
  [[nodiscard]] std::string folded_text(std::vector<std::size_t> widths, std::size_t columns) const;

  std::vector<bool> right_;
  std::vector<std::size_t> least_widths_;
  std::vector<row> rows_;  ///< The first one has the titles.
};

/// Returns the number of terminal columns that the text takes. East Asian characters and emoji take two.
[[nodiscard]] std::size_t columns_of(std::string_view text);

/// Breaks the lines of `text` that are wider than `columns`, after a space if possible. It keeps every character.
[[nodiscard]] std::string wrap_lines(std::string_view text, std::size_t columns);

}  // namespace zkr::cli
