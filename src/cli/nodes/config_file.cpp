#include "cli/nodes/config_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <unordered_set>
#include <utility>

#include "cli/files/dotenv.hpp"
#include "cli/files/text_lines.hpp"
#include "cli/nodes/config_json.hpp"
#include "core/ascii.hpp"
#include "core/saved_text.hpp"
#include "server/config/properties.hpp"

namespace zkr::cli {
namespace {

constexpr const char* choose_format = "if the file is a configuration, give its format with --format";

bool has_part(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

/// Calls `visit(line)` for each line that is neither empty nor a comment, until it returns true.
/// Returns the number of that line, or 0.
template <typename Visit>
std::size_t find_config_line(std::string_view text, Visit visit) {
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = take_first_line(text);
    if (!skip_spaces(line).empty() && !skip_spaces(line).starts_with('#') && visit(line)) return number;
  }
  return 0;
}

// ---- Recognizing formats ----------------------------------------------------------------------------------------------

/// Whether the text begins like JSON. A brace is not enough, because a key such as {tenant}.limit also starts with one.
bool starts_like_json(std::string_view text) {
  constexpr std::string_view json_spaces = " \t\n";
  text = detail::trim(text, json_spaces);
  if (!text.starts_with('{') && !text.starts_with('[')) return false;
  const std::string_view rest = detail::trim(text.substr(1), json_spaces);
  return rest.empty() || std::string_view("\"'{}[]").find(rest.front()) != std::string_view::npos ||
         has_part(json_spaces, text.substr(1, 1));
}

/// Names the other format that a line belongs to, judging by its start. Returns null if the line may have a key.
const char* other_format_of_line(std::string_view line) {
  line = detail::trim(line, spaces_and_tabs);
  if (line.starts_with('<') && !line.starts_with("<<")) return "HTML or XML";
  if (line.starts_with("<<<<<<<") || line.starts_with(">>>>>>>")) return "a merge conflict";
  if (line == "---" || line.starts_with("- ")) return "YAML";
  if (line.starts_with('[') && line.ends_with(']') && !has_part(line, "=")) return "a section of an INI or TOML file";
  if (line.starts_with('"') || line == "}" || starts_like_json(line)) return "JSON";
  if (line.starts_with('{') && !has_part(line.substr(0, line.find('=')), "}")) return "JSON";
  if (line.starts_with("//") || line.starts_with("/*") || line.starts_with(';')) return "a comment of another format";
  return nullptr;
}

error foreign_line(std::size_t line, const char* format) {
  return error_in_line(line, fmt::format("this looks like {}, not like a key and a value", format));
}

/// Whether `line`, of the form "KEY: `value`", starts a YAML block. `rest` is the text after `line`.
bool starts_yaml_block(std::string_view line, std::string_view value, std::string_view rest) {
  if (value.size() > 2 || value.find_first_not_of("|>+-") != std::string_view::npos) return false;
  const auto indent = [](std::string_view some) { return some.size() - skip_spaces(some).size(); };
  std::size_t next_indent = 0;
  find_config_line(rest, [&](std::string_view next) {
    next_indent = indent(next);
    return true;
  });
  return next_indent > indent(line);
}

/// Whether the text before an equals sign is a key, and not the start of some other text that happens to contain that sign.
bool is_plausible_key(std::string_view key) {
  if (key.starts_with('!') || key.find_first_of("<>\"?\\") != std::string_view::npos || has_part(key, "://"))
    return false;
  if (!has_part(key, " ")) return true;
  return std::all_of(key.begin(), key.end(), [](char c) {
    return is_ascii_alphanumeric(c) || static_cast<unsigned char>(c) >= 0x80 || has_part(" ._-/", {&c, 1});
  });
}

/// Whether a .env file would drop quotes or a comment from this value.
bool has_dotenv_syntax(std::string_view value) {
  value = detail::trim(value, spaces_and_tabs);
  const bool is_quoted =
      value.size() >= 2 && (value.front() == '"' || value.front() == '\'') && value.back() == value.front();
  return is_quoted || has_part(value, " #") || has_part(value, "\t#");
}

std::string_view value_of(std::string_view line) { return line.substr(line.find('=') + 1); }

std::size_t line_with_dotenv_syntax(std::string_view text) {
  return find_config_line(text, [](std::string_view line) { return has_dotenv_syntax(value_of(line)); });
}

/// Returns the first line with a path such as C:\new, whose backslash was read as an escape. Returns 0 if there is none.
std::size_t line_with_damaged_path(std::string_view text, const config_content& content) {
  std::unordered_set<std::string_view> starts;
  for (const auto& entry : content) starts.insert(std::string_view(entry.second).substr(0, 4));
  return find_config_line(text, [&starts](std::string_view line) {
    const std::string_view start = skip_spaces(value_of(line)).substr(0, 4);
    if (start.size() < 4 || start.substr(1, 2) != ":\\" || !is_ascii_alphanumeric(start[3])) return false;
    return !starts.contains(start);
  });
}

bool is_variable_name(std::string_view key) {
  return key.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == std::string_view::npos;
}

/// Returns the first line with a backslash that Java would not have written, as in C:\temp. Returns 0 if there is none.
std::size_t line_with_doubtful_escape(std::string_view text) {
  bool is_continued = false;
  return find_config_line(text, [&is_continued](std::string_view line) {
    if (skip_spaces(line).starts_with('!')) return false;
    // After a value such as C:\, Java would take the next key for a part of that value.
    const bool follows_backslash = std::exchange(is_continued, line.ends_with('\\') && !line.ends_with("\\\\"));
    if (follows_backslash && !is_space_or_tab(line.front()) && has_part(line, "=")) return true;
    for (std::size_t at = line.find('\\'); at < line.size() - 1; at = line.find('\\', at + 2)) {
      if (!has_part(":=#! \\nru", line.substr(at + 1, 1))) return true;
    }
    return false;
  });
}

/// Whether a line is a shell assignment that is invalid in a .env file, such as `set A=1` or `A+=1`.
bool is_shell_assignment(std::string_view line) {
  const std::string key = detail::ascii_lower(skip_spaces(line.substr(0, line.find('='))));
  return key.ends_with('+') || key.starts_with("set ") || key.starts_with("declare ") || key.starts_with("readonly ") ||
         key.starts_with("$env:");
}

/// Whether a key has a no-break space or a zero-width character, as text that was copied from a web page often does.
bool has_invisible_character(std::string_view key) {
  constexpr std::array<std::string_view, 5> invisible{"\u00a0", "\u200b", "\u200e", "\u2060", "\ufeff"};
  return std::any_of(invisible.begin(), invisible.end(), [key](std::string_view one) { return has_part(key, one); });
}

/// Whether the only entry of a file is an HTTP error such as "404: Not Found", which a failed download leaves behind.
bool is_http_error(const backend::property_line& entry) {
  return entry.separator != '=' && entry.key.size() == 3 && (entry.key[0] == '4' || entry.key[0] == '5') &&
         entry.key.find_first_not_of("0123456789") == std::string::npos;
}

// ---- Reading formats --------------------------------------------------------------------------------------------------

/// Collects the keys of a format in which a later line overrides an earlier one.
class config_builder {
 public:
  result<void> add(std::size_t line, std::string key, std::string value) {
    if (!parse_config(key + "=").value_or(config_content()).contains(key)) {
      return error_in_line(line,
                           "invalid key; a key must not be empty, contain = or a control character, start with #, or "
                           "start or end with a space");
    }
    if (has_part(value, {"\0", 1})) return error_in_line(line, "the line contains a NUL byte");
    const bool is_new = file_.content.insert_or_assign(std::move(key), std::move(value)).second;
    if (!is_new && !std::exchange(has_duplicate_, true)) {
      file_.warnings.push_back(
          error_in_line(line, "the key appears more than once; its last value is published").detail());
    }
    return {};
  }
  void add_doubt(std::size_t line, std::string_view what) { file_.add_doubt(error_in_line(line, what).detail()); }
  config_file take() { return std::move(file_); }

 private:
  config_file file_;
  bool has_duplicate_ = false;
};

result<config_file> read_dotenv_config(std::string_view text) {
  auto entries = parse_dotenv(text);
  if (!entries) return entries.error();
  config_builder builder;
  bool has_reference = false;
  for (dotenv_entry& entry : *entries) {
    if (entry.has_reference && !std::exchange(has_reference, true)) {
      builder.add_doubt(entry.line,
                        "variables are not expanded; write the value out, or use single quotes to keep the $");
    }
    if (auto added = builder.add(entry.line, std::move(entry.key), std::move(entry.value)); !added)
      return added.error();
  }
  return builder.take();
}

/// Almost any text is a valid properties file, so this rejects lines that are valid but evidently of another format.
/// @param is_guess  The format was guessed from the content alone. The file must then also be unambiguous.
result<config_file> read_properties_config(std::string_view text, bool is_guess) {
  backend::properties parsed = backend::parse_properties(text, backend::property_spaces::kept);
  if (parsed.bad) return error_in_line(static_cast<std::size_t>(parsed.bad->line), parsed.bad->what);
  if (parsed.list.size() == 1 && is_http_error(parsed.list.front())) {
    return foreign_line(static_cast<std::size_t>(parsed.list.front().line), "an HTTP error");
  }
  config_builder builder;
  bool has_separator = false;
  std::size_t number = 0;
  for (backend::property_line& entry : parsed.list) {
    std::string_view line;
    for (; number < static_cast<std::size_t>(entry.line); ++number) line = take_first_line(text);
    if (const char* const format = other_format_of_line(line)) return foreign_line(number, format);
    if (is_export_line(line)) return foreign_line(number, "a .env file");
    if (entry.separator == ':' && starts_yaml_block(line, entry.value, text))
      return foreign_line(number, "nested YAML");
    has_separator = has_separator || entry.separator != ' ';
    if (is_guess && (entry.separator != '=' || has_dotenv_syntax(entry.value) || entry.value.starts_with('"') ||
                     entry.key.find_first_of("<>\"?") != std::string::npos)) {
      return error_in_line(number, "the format is ambiguous");
    }
    if (auto added = builder.add(number, std::move(entry.key), std::move(entry.value)); !added) return added.error();
  }
  if (!parsed.list.empty() && !has_separator) {
    return error_in_line(static_cast<std::size_t>(parsed.list.front().line),
                         "expected KEY=VALUE; no line of the file has = or : after its key");
  }
  return builder.take();
}

/// Java reads a properties file that is not UTF-8 as ISO 8859-1.
result<config_file> read_latin1_properties(std::string_view text, std::size_t first_such_line) {
  std::string converted;
  for (const char c : text) detail::append_utf8(converted, static_cast<unsigned char>(c));
  auto file = read_properties_config(converted, false);
  if (file) {
    file->warnings.push_back(
        fmt::format("line {} is not UTF-8, so the file is read as ISO 8859-1, as Java does", first_such_line));
  }
  return file;
}

result<config_file> without_warnings(result<config_content> content) {
  if (!content) return content.error();
  return config_file{*std::move(content), {}};
}

/// Checks a file that is valid as KEY=VALUE lines for values that another format would read differently.
result<config_file> check_for_ambiguous_values(std::string_view text, config_content content) {
  const std::size_t quoted = line_with_dotenv_syntax(text);
  if (quoted != 0 &&
      std::all_of(content.begin(), content.end(), [](const auto& entry) { return is_variable_name(entry.first); })) {
    return error_in_line(quoted,
                         "the value has quotes or a comment; use --format env to remove them, or --format lines to "
                         "publish them as part of the value");
  }
  const std::size_t padded = find_config_line(
      text, [&](std::string_view line) { return detail::trim(value_of(line), spaces_and_tabs) != value_of(line); });
  config_file file{std::move(content), {}};
  if (quoted != 0 || padded != 0) {
    file.add_doubt(fmt::format(
        "line {}: the {} part of the value; use --format env to change that, or --format lines to confirm "
        "it",
        quoted != 0 ? quoted : padded, quoted != 0 ? "quotes or the comment would be" : "surrounding spaces would be"));
  }
  return file;
}

result<config_file> detect_and_read(std::string_view text) {
  if (starts_like_json(text)) return without_warnings(parse_config_json(text, false));
  if (find_config_line(text, is_export_line) != 0) return read_dotenv_config(text);
  auto as_lines = parse_config(text);
  std::string_view odd_line;
  const std::size_t odd_number = find_config_line(text, [&odd_line](std::string_view line) {
    odd_line = line;
    return other_format_of_line(line) != nullptr || !is_plausible_key(line.substr(0, line.find('=')));
  });
  if (as_lines && odd_number == 0) return check_for_ambiguous_values(text, *std::move(as_lines));
  if (detail::is_utf8(text) && line_with_doubtful_escape(text) == 0) {
    if (auto file = read_properties_config(text, true); file && file->warnings.empty()) return file;
  }
  if (odd_number != 0) {
    if (const char* const format = other_format_of_line(odd_line)) return foreign_line(odd_number, format);
  }
  if (as_lines || (odd_number != 0 && has_part(odd_line.substr(0, odd_line.find('=')), ": "))) {
    return error_in_line(odd_number,
                         fmt::format("expected KEY=VALUE, but this looks like YAML or other text; {}", choose_format));
  }
  if (const std::size_t quoted = line_with_dotenv_syntax(text); quoted != 0 && read_properties_config(text, false)) {
    return error_in_line(quoted, fmt::format("the value has quotes or a comment; remove them, or {}", choose_format));
  }
  const std::string& why = as_lines.error().detail();
  return error(errc::invalid_argument, {}, {}, fmt::format("{}; {}", why, choose_format));
}

result<config_file> read_config_as(std::string_view text, config_format format) {
  switch (format) {
    case config_format::lines: return without_warnings(parse_config(text));
    case config_format::properties: return read_properties_config(text, false);
    case config_format::env: return read_dotenv_config(text);
    case config_format::json: return without_warnings(parse_config_json(text, true));
    case config_format::detect: break;
  }
  return detect_and_read(text);
}

config_format format_of_name(std::string_view name) {
  const std::string base = detail::ascii_lower(name.substr(name.rfind('/') + 1));
  if (base.ends_with(".json")) return config_format::json;
  if (base.ends_with(".properties")) return config_format::properties;
  if (base.ends_with(".env") || base.starts_with(".env.")) return config_format::env;
  return config_format::detect;
}

}  // namespace

result<config_file> parse_config_file(std::string_view text, config_format format) {
  const std::size_t invalid = detail::find_invalid_utf8(text);
  const std::size_t invalid_line = invalid == std::string_view::npos ? 0 : detail::line_at(text, invalid);
  const bool is_latin1 = invalid_line != 0 && format == config_format::properties;
  auto file = is_latin1 ? read_latin1_properties(text, invalid_line) : read_config_as(text, format);
  if (!file && invalid_line != 0) {
    return error(errc::invalid_argument, {}, {},
                 fmt::format("{}; line {} is not UTF-8", file.error().detail(), invalid_line));
  }
  if (!file) return file;
  if (file->content.empty()) {
    return error(
        errc::invalid_argument, {}, {},
        "the input has no keys, so publishing it would remove every key; to remove keys, use zkr config set --remove");
  }
  const auto odd = std::find_if(file->content.begin(), file->content.end(),
                                [](const auto& entry) { return has_invisible_character(entry.first); });
  if (odd != file->content.end()) {
    file->add_doubt(
        fmt::format("the key '{}' contains a no-break space or a zero-width character", odd->first.substr(0, 200)));
  }
  if (invalid_line != 0 && !is_latin1) {
    file->add_doubt(fmt::format("line {} is not UTF-8, and its bytes are not converted, so check the file's encoding",
                                invalid_line));
  }
  return file;
}

namespace {

result<config_file> read_by_name_and_content(std::string_view text, std::string_view name) {
  const config_format format = format_of_name(name);
  auto named = parse_config_file(text, format);
  if (format == config_format::detect || (named && format == config_format::json)) return named;
  if (named && format == config_format::env && !has_part(text, "\\")) return named;
  // Try to detect the format from the content. The file's name can mislead, because `zkr config get` may have written the
  // file.
  auto detected = parse_config_file(text, config_format::detect);
  if (!detected || !detected->warnings.empty()) return named;
  if (format == config_format::json || starts_like_json(text)) return detected;
  const bool is_output_of_get = format_config(detected->content) == text;
  if (!named) {
    // The file is not valid in the format that its name suggests. Accept it if it looks like the output of `zkr config get`.
    // But a .env file with quotes or shell syntax more likely has a mistake, so report the error for such a file.
    const bool has_quote = format == config_format::env && (has_part(text, "=\"") || has_part(text, "='"));
    const bool is_script = format == config_format::env &&
                           (find_config_line(text, is_shell_assignment) != 0 || has_part(text, "; export "));
    return is_output_of_get && !has_quote && !is_script ? detected : named;
  }
  if (format == config_format::env) {
    if (is_output_of_get && named->content != detected->content) {
      named->add_doubt(
          "backslashes outside quotes are not escapes in a .env file; use --format lines if zkr config get wrote the "
          "file, or "
          "--format env to confirm it");
    }
    return named;
  }
  for (const auto& [key, value] : detected->content) {
    if (named->content.contains(key)) continue;
    return error(
        errc::invalid_argument, {}, {},
        fmt::format("Java would end the key '{}' at its first colon or space; use --format properties for that, "
                    "or --format lines to keep the key whole",
                    key.substr(0, 200)));
  }
  return named;
}

}  // namespace

result<config_file> parse_named_config_file(std::string_view text, std::string_view name) {
  auto file = read_by_name_and_content(text, name);
  if (!file) return file;
  if (const std::size_t line = line_with_damaged_path(text, file->content); line != 0)
    file->add_doubt(fmt::format("line {}: a backslash starts an escape, so write each one of a path twice", line));
  if (file->doubt.empty()) return file;
  const char* const advice =
      has_part(file->doubt, "--format") ? "" : "; to publish the file as it is, give its format with --format";
  return error(errc::invalid_argument, {}, {}, "nothing was published: " + file->doubt + advice);
}

}  // namespace zkr::cli
