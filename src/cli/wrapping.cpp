#include "cli/wrapping.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "cli/files/text_lines.hpp"

namespace zkr::cli {
namespace {

constexpr std::string_view item_indent = "  ";

/// Splits a shell command at the spaces that are outside quotes.
std::vector<std::string> words_of_example(std::string_view command) {
  std::vector<std::string> words(1);
  char quote = '\0';
  for (const char c : command) {
    if (c == ' ' && quote == '\0') {
      words.emplace_back();
      continue;
    }
    if (c == quote) {
      quote = '\0';
    } else if (quote == '\0' && (c == '\'' || c == '"')) {
      quote = c;
    }
    words.back() += c;
  }
  return words;
}

std::string wrap_example(std::string_view command, std::size_t columns) {
  constexpr std::string_view continued = " \\";
  const auto words = words_of_example(command);
  std::string text;
  std::string line = std::string(item_indent) + words.front();
  for (std::size_t at = 1; at < words.size(); ++at) {
    const std::size_t reserved = at + 1 < words.size() ? continued.size() : 0;
    if (line.size() + 1 + words[at].size() + reserved > columns) {
      text.append(line).append(continued) += '\n';
      line = "   ";
    }
    line.append(" ").append(words[at]);
  }
  return text + line + '\n';
}

/// Wraps an item of a list. If the item starts with a short term, such as an exit status, the explanation stays beside
/// the term. If it starts with an example command, the explanation goes below the command, as a shell comment.
std::string wrap_item(std::string_view item, std::size_t columns) {
  constexpr std::size_t last_side_column = 12;
  const std::size_t gap = std::min(item.find("  ", item_indent.size()), item.find('\n'));
  const std::size_t explanation = item.find_first_not_of(" \n", gap);
  if (explanation <= last_side_column)
    return fill_lines(std::string(item.substr(0, explanation)), item.substr(explanation), explanation, columns);
  std::string text = wrap_example(skip_spaces(item.substr(0, gap)), columns);
  if (explanation == std::string_view::npos) return text;
  constexpr std::string_view comment = "      # ";
  const auto lines = fill_lines("", item.substr(explanation), 0, columns - std::min(columns, comment.size()));
  for (std::string_view rest = lines; !rest.empty();) text.append(comment).append(take_first_line(rest)) += '\n';
  return text;
}

/// Removes and returns the first line of `text`, with the following lines for which `continues` returns true.
template <typename Predicate>
std::string_view take_lines(std::string_view& text, Predicate continues) {
  const std::string_view all = text;
  do {
    (void)take_first_line(text);
  } while (!text.empty() && continues(text));
  return all.substr(0, all.size() - text.size());
}

}  // namespace

std::string fill_lines(std::string start, std::string_view text, std::size_t indent, std::size_t columns) {
  std::string filled;
  std::string line = std::move(start);
  std::string_view gap;
  for (std::size_t at = text.find_first_not_of(" \n"); at != std::string_view::npos;) {
    const std::size_t end = text.find_first_of(" \n", at);
    const std::string_view word = text.substr(at, end - at);
    if (!gap.empty() && line.size() + gap.size() + word.size() > columns) {
      filled.append(line) += '\n';
      line.assign(std::min(indent, columns - std::min(columns, word.size())), ' ');  // a long word needs the room
      gap = {};
    }
    line.append(gap).append(word);
    gap = " ";
    at = text.find_first_not_of(" \n", end);
  }
  return filled + line + '\n';
}

bool fits_columns(std::string_view text, std::size_t columns) {
  while (!text.empty()) {
    if (take_first_line(text).size() > columns) return false;
  }
  return true;
}

std::string wrap_footer(std::string_view footer, std::size_t columns) {
  const auto is_item = [](std::string_view line) { return line.starts_with(item_indent); };
  const auto is_prose = [&is_item](std::string_view line) { return !is_item(line) && !line.starts_with('\n'); };
  const auto continues_item = [](std::string_view line) { return line.starts_with("   "); };
  std::string text;
  while (!footer.empty()) {
    const bool is_list = is_item(footer);
    auto block = take_lines(footer, [&, is_paragraph = is_prose(footer)](std::string_view line) {
      return is_list ? is_item(line) : is_paragraph && is_prose(line);
    });
    if (fits_columns(block, columns)) {
      text += block;
    } else if (is_list) {
      while (!block.empty()) text += wrap_item(take_lines(block, continues_item), columns);
    } else {
      text += fill_lines("", block, 0, columns);
    }
  }
  return text;
}

}  // namespace zkr::cli
