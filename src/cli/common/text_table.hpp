#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace zkr::cli {

/// Columns of text that are as wide as what stands in them.
class text_table {
 public:
  /// @param titles  of the columns; of one that begins with '>' the cells stand at its right end.
  explicit text_table(const std::vector<std::string_view>& titles);

  /// @param cells  as many as there are titles, fit for a terminal: see printable().
  void add(std::vector<std::string> cells);

  [[nodiscard]] bool empty() const noexcept { return rows_.size() == 1; }
  /// The titles, and a line for each row. No blanks at the ends of lines.
  [[nodiscard]] std::string text() const;

 private:
  std::vector<bool> right_;
  std::vector<std::vector<std::string>> rows_;
};

/// Returns the number of terminal columns that the text takes. East Asian characters take two.
[[nodiscard]] std::size_t columns_of(std::string_view text);

}  // namespace zkr::cli
