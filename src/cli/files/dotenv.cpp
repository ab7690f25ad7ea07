#include "cli/files/dotenv.hpp"

#include <algorithm>
#include <utility>

#include "cli/files/text_lines.hpp"
#include "core/ascii.hpp"

namespace zkr::cli {
namespace {

constexpr std::string_view export_word = "export";

bool is_dotenv_key_character(char c) noexcept {
  return is_ascii_alphanumeric(c) || static_cast<unsigned char>(c) >= 0x80 ||
         std::string_view("_.-/:[]").find(c) != std::string_view::npos;
}

bool starts_reference(std::string_view text) noexcept {
  if (text.size() < 2 || text[0] != '$') return false;
  return text[1] == '{' || text[1] == '(' || text[1] == '_' || (is_ascii_alphanumeric(text[1]) && text[1] > '9');
}

/// `rest` is the part of the line after the equals sign.
void read_unquoted(std::string_view rest, dotenv_entry& into) {
  for (std::size_t at = 0; at < rest.size(); ++at) {
    if (is_space_or_tab(rest[at]) && rest.substr(at + 1).starts_with('#')) rest = rest.substr(0, at);
    into.has_reference = into.has_reference || starts_reference(rest.substr(at));
  }
  into.value = detail::trim(rest, spaces_and_tabs);
}

/// Whether the unquoted `value` contains a second assignment or command, as in `export A=1 B=2` or `A=1; export A`.
bool has_second_statement(std::string_view value, bool is_exported) {
  for (std::size_t at = 0; at < value.size(); ++at) {
    if (value[at] == ';' && is_export_line(value.substr(at + 1))) return true;
    if (!is_exported || !is_space_or_tab(value[at])) continue;
    std::size_t end = at + 1;
    while (end < value.size() && (is_ascii_alphanumeric(value[end]) || value[end] == '_')) ++end;
    if (end > at + 1 && value.substr(end).starts_with('=')) return true;
  }
  return false;
}

/// Removes the quotation at the start of `text`. Returns false if it has no closing quote.
bool take_quoted(std::string_view& text, dotenv_entry& into) {
  constexpr std::string_view escapes = "nrt\"\\$";
  constexpr std::string_view meanings = "\n\r\t\"\\$";
  const char quote = text.front();
  for (text.remove_prefix(1); !text.empty(); text.remove_prefix(1)) {
    char c = text.front();
    if (c == quote) {
      text.remove_prefix(1);
      return true;
    }
    if (quote == '"') {
      into.has_reference = into.has_reference || starts_reference(text);
      const std::size_t escape = c == '\\' && text.size() > 1 ? escapes.find(text[1]) : std::string_view::npos;
      if (escape != std::string_view::npos) {
        c = meanings[escape];
        text.remove_prefix(1);
      }
    }
    into.value.push_back(c);
  }
  return false;
}

}  // namespace

bool is_export_line(std::string_view line) {
  line = skip_spaces(line);
  if (!line.starts_with(export_word)) return false;
  const std::string_view rest = line.substr(export_word.size());
  const std::string_view key = skip_spaces(rest);
  return key.size() < rest.size() && !key.empty() && is_dotenv_key_character(key.front());
}

result<std::vector<dotenv_entry>> parse_dotenv(std::string_view text) {
  std::vector<dotenv_entry> entries;
  for (std::size_t number = 1; !text.empty(); ++number) {
    text = skip_spaces(text);
    if (text.empty() || text.front() == '\n' || text.front() == '#') {
      static_cast<void>(take_first_line(text));
      continue;
    }
    const bool is_exported = is_export_line(text);
    if (is_exported) text = skip_spaces(text.substr(export_word.size()));
    dotenv_entry entry;
    entry.line = number;
    entry.key.assign(text.begin(), std::find_if_not(text.begin(), text.end(), is_dotenv_key_character));
    text = skip_spaces(text.substr(entry.key.size()));
    if (entry.key.empty() || !text.starts_with('=')) return error_in_line(number, "expected KEY=VALUE");
    text.remove_prefix(1);
    if (const std::string_view start = skip_spaces(text); start.starts_with('"') || start.starts_with('\'')) {
      text = start;
      if (!take_quoted(text, entry)) return error_in_line(number, "the value has no closing quote");
      const std::string_view quotation = start.substr(0, start.size() - text.size());
      number += static_cast<std::size_t>(std::count(quotation.begin(), quotation.end(), '\n'));
      const std::string_view rest = skip_spaces(take_first_line(text));
      if (!rest.empty() && rest.front() != '#') {
        return error_in_line(entry.line, "only a comment may follow the closing quote of the value");
      }
    } else {
      read_unquoted(take_first_line(text), entry);
      if (has_second_statement(entry.value, is_exported)) {
        return error_in_line(number,
                             "the line has several shell statements or variables; put each variable on its own line, "
                             "or quote the value");
      }
    }
    entries.push_back(std::move(entry));
  }
  return entries;
}

}  // namespace zkr::cli
