#include "cli/files/defaults_text.hpp"

#include <algorithm>
#include <utility>

#include "cli/files/text_lines.hpp"
#include "core/ascii.hpp"

namespace zkr::cli {
namespace {

constexpr std::string_view list_separators = ", \t";

bool is_quote(char c) noexcept { return c == '"' || c == '\''; }

/// A comment starts with # or ; after a space, outside quotes. Only a quote at the start of a word opens a quotation.
std::string_view without_comment(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char before = at == 0 ? ' ' : line[at - 1];
    if (is_space_or_tab(before) && (line[at] == '#' || line[at] == ';')) {
      return detail::trim(line.substr(0, at), spaces_and_tabs);
    }
    if (is_quote(line[at]) && std::string_view(" \t=,[").find(before) != std::string_view::npos) {
      const std::size_t end = line.find(line[at], at + 1);
      if (end != std::string_view::npos) at = end;
    }
  }
  return detail::trim(line, spaces_and_tabs);
}

std::string_view without_quotes(std::string_view text) {
  const bool is_quoted = text.size() >= 2 && is_quote(text.front()) && text.back() == text.front();
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

/// Splits "config.set" at its dots. Returns nothing if the text cannot name a command or an option.
std::optional<std::vector<std::string>> split_dotted_name(std::string_view text) {
  constexpr std::size_t longest_name = 100;
  text = without_quotes(detail::trim(text, spaces_and_tabs));
  if (text.empty() || text.size() > longest_name) return std::nullopt;
  std::vector<std::string> parts(1);
  for (const char c : text) {
    if (c == '.') {
      parts.emplace_back();
    } else if (is_ascii_alphanumeric(c) || c == '-' || c == '_') {
      parts.back().push_back(c);
    } else {
      return std::nullopt;
    }
  }
  return parts;
}

std::string_view scheme_at_start(std::string_view text) {
  const auto length =
      static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_ascii_alphanumeric) - text.begin());
  return text.substr(length).starts_with(':') ? text.substr(0, length) : std::string_view();
}

/// Returns the length of the unquoted value at the start of `list`.
std::size_t length_of_first_value(std::string_view list, list_kind kind) {
  if (kind == list_kind::single) return list.size();
  const std::string_view own_scheme = scheme_at_start(list);
  for (std::size_t next = 0;;) {
    const std::size_t end = list.find_first_of(list_separators, next);
    next = list.find_first_not_of(list_separators, end);
    if (kind == list_kind::words) return std::min(end, list.size());
    if (next == std::string_view::npos) return list.size();
    const std::string_view scheme = scheme_at_start(list.substr(is_quote(list[next]) ? next + 1 : next));
    if (!scheme.empty() && (kind == list_kind::acl_entries || scheme == "digest" || scheme == own_scheme)) return end;
  }
}

/// Whether the value begins a list in square brackets, as opposed to an IPv6 address.
bool starts_array(std::string_view value) {
  if (!value.starts_with('[')) return false;
  const std::string_view first = value.substr(1, value.find(']') - 1);
  return first.find(':') == std::string_view::npos ||
         first.substr(0, first.find('%')).find_first_not_of("0123456789abcdefABCDEF:.") != std::string_view::npos;
}

}  // namespace

result<std::vector<default_entry>> parse_defaults(std::string_view text) {
  std::vector<default_entry> entries;
  std::vector<std::string> section;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = without_comment(take_first_line(text));
    if (line.empty()) continue;
    if (line.starts_with('[') && line.ends_with(']')) {
      auto names = split_dotted_name(detail::trim(line, "[]"));
      if (!names) return error_in_line(number, "a section must name a command, such as [lock] or [config.set]");
      section = *std::move(names);
      if (section.size() == 1 && detail::ascii_lower(section.front()) == "default") section.clear();
      continue;
    }
    const std::size_t equals = line.find('=');
    const auto names = split_dotted_name(line.substr(0, equals));
    if (!names) return error_in_line(number, "expected KEY = VALUE, such as servers = zk1,zk2");
    default_entry entry{.section = section, .key = names->back(), .value = std::nullopt, .line = number};
    entry.section.insert(entry.section.end(), names->begin(), names->end() - 1);
    if (equals != std::string_view::npos) {
      std::string value(skip_spaces(line.substr(equals + 1)));
      for (const bool is_array = starts_array(value); is_array && !value.ends_with(']'); ++number) {
        if (text.empty()) return error_in_line(entry.line, "the list has no closing ]; put other values in quotes");
        value.append(" ").append(without_comment(take_first_line(text)));
      }
      entry.value = std::move(value);
    }
    entries.push_back(std::move(entry));
  }
  return entries;
}

result<std::vector<std::string>> split_default(std::string_view value, list_kind kind) {
  if (starts_array(value) && value.ends_with(']'))
    value = detail::trim(value.substr(1, value.size() - 2), list_separators);
  std::vector<std::string> values;
  while (!value.empty()) {
    std::size_t length = 0;
    if (is_quote(value.front())) {
      length = value.find(value.front(), 1) + 1;  // npos + 1 is 0
      if (length == 0 || (length < value.size() && list_separators.find(value[length]) == std::string_view::npos)) {
        return error(errc::invalid_argument, {}, {}, "a value that starts with a quote must end with the same quote");
      }
      values.emplace_back(value.substr(1, length - 2));
    } else {
      length = length_of_first_value(value, kind);
      values.emplace_back(value.substr(0, length));
    }
    if (values.back().empty()) return error(errc::invalid_argument, {}, {}, "a value must not be empty");
    value.remove_prefix(std::min(value.find_first_not_of(list_separators, length), value.size()));
  }
  return values;
}

}  // namespace zkr::cli
