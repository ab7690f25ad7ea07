#include "cli/common/text_table.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <clocale>
#include <cwchar>
#include <utility>

#include "cli/common/text.hpp"
#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

constexpr std::string_view column_gap = "  ";
constexpr std::string_view fold_indent = "    ";

struct measured_character {
  std::size_t bytes;
  std::size_t columns;
};

measured_character measure_first(std::string_view text) {
  const std::size_t bytes = detail::utf8_character_bytes(text);
  if (bytes <= 1) return {1, 1};
  auto code = static_cast<unsigned char>(text.front()) & (0x7FU >> bytes);
  for (const char c : text.substr(1, bytes - 1)) code = (code << 6U) | (static_cast<unsigned char>(c) & 0x3FU);
  // The output is UTF-8 whatever the user's locale is. A character of unknown width counts as wide.
  static auto* const utf8 = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  auto* const before = ::uselocale(utf8);
  const int columns = ::wcwidth(static_cast<wchar_t>(code));
  ::uselocale(before);
  return {bytes, columns < 0 ? 2 : static_cast<std::size_t>(columns)};
}

/// Removes and returns as much of the start of `text` as fits into `columns`, but at least one character.
std::string_view take_fitting(std::string_view& text, std::size_t columns) {
  std::size_t end = 0;
  std::size_t after_space = 0;
  for (std::size_t used = 0; end < text.size();) {
    const auto next = measure_first(text.substr(end));
    used += next.columns;
    if (used > columns && end > 0) break;
    // Breaking at an early space would leave the line nearly empty.
    if (text[end] == ' ' && used > columns / 2) after_space = end + 1;
    end += next.bytes;
  }
  const auto taken = text.substr(0, end < text.size() && after_space > 0 ? after_space : end);
  text.remove_prefix(taken.size());
  return taken;
}

std::string finished_line(std::string line) {
  line.erase(line.find_last_not_of(' ') + 1);
  return line + '\n';
}

/// Puts the items on indented lines, as many on each as fit. Only an item that is longer than a line is broken.
std::string indented_items(const std::vector<std::string>& items, std::size_t columns) {
  const auto indent = columns > 2 * fold_indent.size() ? fold_indent : std::string_view();
  const auto room = columns - indent.size();
  std::string text;
  for (std::size_t next = 0; next < items.size();) {
    std::string line = items[next++];
    while (next < items.size() && columns_of(line) + column_gap.size() + columns_of(items[next]) <= room) {
      line.append(column_gap).append(items[next++]);
    }
    for (std::string_view rest = line; !rest.empty();) text.append(indent).append(take_fitting(rest, room)) += '\n';
  }
  return text;
}

}  // namespace

std::size_t output_columns() {
  winsize window{};
  if (::isatty(STDOUT_FILENO) == 0) return unlimited_columns;
  return ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > 0 ? window.ws_col : 80;
}

text_table::text_table(const std::vector<std::string_view>& titles, std::vector<std::size_t> least_widths)
    : least_widths_(std::move(least_widths)), rows_(1) {
  for (auto title : titles) {
    right_.push_back(title.starts_with('>'));
    if (right_.back()) title.remove_prefix(1);
    rows_.front().cells.emplace_back(title);
  }
  least_widths_.resize(titles.size());
}

void text_table::add(std::vector<std::string> cells, std::string_view note) {
  if (cells.size() > right_.size()) cells.resize(right_.size());
  for (auto& one : cells) one = printable(one);
  rows_.push_back({std::move(cells), printable(note)});
}

std::string text_table::aligned(const row& one, const std::vector<std::size_t>& widths) const {
  std::string line;
  std::string_view gap;
  for (std::size_t i = 0; i < one.cells.size(); ++i) {
    if (widths[i] == unlimited_columns) continue;
    const auto& cell = one.cells[i];
    const std::string padding(widths[i] - columns_of(cell), ' ');
    line.append(std::exchange(gap, column_gap)).append(right_[i] ? padding : cell).append(right_[i] ? cell : padding);
  }
  return line;
}

std::string text_table::text(std::size_t columns) const {
  std::vector<std::size_t> widths(right_.size());
  for (const auto& one : rows_) {
    for (std::size_t i = 0; i < one.cells.size(); ++i) widths[i] = std::max(widths[i], columns_of(one.cells[i]));
  }
  auto roomy = widths;
  for (std::size_t i = 0; i < roomy.size(); ++i) roomy[i] = std::max(roomy[i], least_widths_[i]);
  std::string text;
  for (const auto& one : rows_) {
    const auto line = finished_line(aligned(one, roomy).append(column_gap).append(one.note));
    if (columns_of(line) - 1 > columns) return folded_text(std::move(widths), columns);
    text += line;
  }
  return text;
}

std::string text_table::folded_text(std::vector<std::size_t> widths, std::size_t columns) const {
  std::size_t used = 0;
  for (auto& width : widths) {
    if (used + width > columns) {
      width = unlimited_columns;
    } else {
      used += width + column_gap.size();
    }
  }
  const auto& titles = rows_.front().cells;
  std::string text;
  for (const auto& one : rows_) {
    std::vector<std::string> below;
    for (std::size_t i = 0; i < one.cells.size() && &one != &rows_.front(); ++i) {
      if (widths[i] == unlimited_columns && !one.cells[i].empty()) below.push_back(titles[i] + ": " + one.cells[i]);
    }
    auto line = aligned(one, widths);
    if (columns_of(line) + column_gap.size() + columns_of(one.note) <= columns) {
      line.append(column_gap).append(one.note);
    } else if (!one.note.empty()) {
      below.push_back(one.note);
    }
    text += finished_line(std::move(line)) + indented_items(below, columns);
  }
  return text;
}

std::size_t columns_of(std::string_view text) {
  std::size_t columns = 0;
  while (!text.empty()) {
    const auto next = measure_first(text);
    columns += next.columns;
    text.remove_prefix(next.bytes);
  }
  return columns;
}

std::string wrap_lines(std::string_view text, std::size_t columns) {
  std::string wrapped;
  while (!text.empty()) {
    auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    do {
      wrapped.append(take_fitting(line, columns)) += '\n';
    } while (!line.empty());
  }
  return wrapped;
}

}  // namespace zkr::cli
