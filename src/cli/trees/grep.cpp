#include <fmt/format.h>
#include <regex.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <sstream>
#include <utility>

#include "cli/bulk/request_window.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/trees/tree_commands.hpp"
#include "cli/trees/tree_listing.hpp"
#include "core/platform/system_calls.hpp"

namespace zkr::cli {
namespace {

constexpr std::size_t most_unprinted = 32768;

/// What `zkr grep` looks for.
class pattern {
 public:
  pattern(std::string text, const grep_request& wanted)
      : fixed_(wanted.is_fixed && !wanted.ignores_case), text_(std::move(text)) {
    if (fixed_) return;
    std::string expression;
    for (const char c : text_) {
      if (wanted.is_fixed && std::string_view("\\^$.[|()*+?{").find(c) != std::string_view::npos) expression += '\\';
      expression += c;
    }
    const int flags = REG_EXTENDED | (wanted.ignores_case ? REG_ICASE : 0);
    if (const int code = ::regcomp(&compiled_, expression.c_str(), flags); code != 0) {
      char why[200] = "";
      ::regerror(code, &compiled_, why, sizeof why);
      problem_ = why;
    }
  }
  ~pattern() {
    if (!fixed_ && problem_.empty()) ::regfree(&compiled_);
  }
  pattern(const pattern&) = delete;
  pattern& operator=(const pattern&) = delete;

  /// Why the pattern is invalid, or "".
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

  [[nodiscard]] bool matches(std::string_view line) const {
    if (fixed_) return line.find(text_) != std::string_view::npos;
    return platform::regex_matches(compiled_, line);
  }

 private:
  bool fixed_;
  std::string text_;
  regex_t compiled_{};
  std::string problem_;
};

/// As in grep(1), data is binary if it is not UTF-8 or contains a zero byte.
bool is_text(const std::string& data) {
  return data.find('\0') == std::string::npos &&
         std::mbstowcs(nullptr, data.c_str(), 0) != static_cast<std::size_t>(-1);
}

/// Returns the output for one znode: a line for each matching line.
std::string search(const std::string& path, const std::string& data, const std::deque<pattern>& what, bool names_only) {
  std::string found;
  for (std::size_t start = 0; start < data.size();) {
    const auto end = std::min(data.find('\n', start), data.size());
    const auto line = std::string_view(data).substr(start, end - start);
    start = end + 1;
    if (std::ranges::none_of(what, [line](const pattern& one) { return one.matches(line); })) continue;
    if (names_only) return path + '\n';
    if (found.empty() && !is_text(data)) return path + ": binary data matches\n";
    found += fmt::format("{}:{}\n", path, line);
  }
  return found;
}

}  // namespace

int grep_nodes(const connection_settings& settings, const grep_request& wanted) {
  match_utf8();
  std::deque<pattern> what;  // As in grep(1), each line of PATTERN is a separate pattern.
  std::istringstream patterns(wanted.pattern + '\n');
  for (std::string text; std::getline(patterns, text);) {
    if (what.emplace_back(text, wanted).problem().empty()) continue;
    return exit_with(exit_status::usage, "grep: invalid pattern '{}': {}", printable(text), what.back().problem());
  }
  auto with = connect_or_print_error(settings);
  if (!with) return exit_status::failure;
  const auto nodes = list_tree(*with, settings.timeout, wanted.path);
  if (!nodes) return print_error(nodes.error());

  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  int status = exit_status::failure;  // until something is found
  int printed = exit_status::ok;
  std::string lines;
  request_window window;
  for (const tree_node& one : *nodes) {
    const auto take = [&](const result<node>& found) {
      if (!found && code_of(found) != errc::no_node) window.fail(found.error());
      if (!found || printed != exit_status::ok) return;
      lines += search(one.path, found->data, what, wanted.names_only);
      if (!lines.empty()) status = exit_status::ok;
      if (lines.size() > (is_terminal ? 0 : most_unprinted)) printed = print_raw(std::exchange(lines, {}));
    };
    if (one.is_readable && one.stat.data_length > 0 && printed == exit_status::ok && window.admit())
      with->async_get(one.path, window.then<node>(take, static_cast<std::size_t>(one.stat.data_length)));
  }
  if (const auto read = window.finish(); !read) return print_error(read.error());
  if (printed != exit_status::ok || print_raw(lines) != exit_status::ok) return exit_status::failure;
  return print_unreadable(*nodes, status);
}

}  // namespace zkr::cli
