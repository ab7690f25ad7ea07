#include "cli/common/text_table.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace zkr::cli {

text_table::text_table(const std::vector<std::string_view>& titles) {
  std::vector<std::string> first;
  for (auto title : titles) {
    right_.push_back(title.starts_with('>'));
    if (right_.back()) title.remove_prefix(1);
    first.emplace_back(title);
  }
  rows_.push_back(std::move(first));
}

void text_table::add(std::vector<std::string> cells) {
  cells.resize(right_.size());
  rows_.push_back(std::move(cells));
}

std::string text_table::text() const {
  std::vector<std::size_t> widths(right_.size());
  for (const auto& row : rows_) {
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], columns_of(row[i]));
  }
  std::string text;
  for (const auto& row : rows_) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) {
      const std::string blanks(widths[i] - columns_of(row[i]), ' ');
      line += (i == 0 ? "" : "  ") + (right_[i] ? blanks + row[i] : row[i] + blanks);
    }
    line.erase(line.find_last_not_of(' ') + 1);
    text += line + '\n';
  }
  return text;
}

std::size_t columns_of(std::string_view text) {
  // fmt knows which characters are wide, but shows it only by the amount of padding that it adds.
  const std::size_t room = 2 * text.size();
  return room - (fmt::formatted_size("{:{}}", text, room) - text.size());
}

}  // namespace zkr::cli
