#include "cli/serve/apache_files.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <string_view>
#include <system_error>

#include "cli/files/input_file.hpp"
#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

constexpr const char* unreadable_mark =
    "Apache ZooKeeper cannot read a byte order mark; save the file as UTF-8 without one";

/// @param check  returns what is wrong with the bytes of a text file, or an empty string.
std::string apache_problem_with(const std::filesystem::path& file, std::string (*check)(std::string_view)) {
  if (std::error_code ignored; !std::filesystem::exists(file, ignored)) return {};
  if (const auto text = read_text(file.string()); !text) return text.error().detail();
  const auto bytes = read_bytes(file.string());
  if (!bytes) return bytes.error().detail();
  const std::string problem = check(*bytes);
  return problem.empty() ? problem : file.string() + ": " + problem;
}

}  // namespace

std::string apache_problem_with_zoo_cfg(const std::filesystem::path& file) {
  return apache_problem_with(file, [](std::string_view bytes) {
    // Java reads a byte order mark as part of the first key, which ZooKeeper then ignores. Before a comment, the mark is
    // harmless.
    constexpr std::string_view mark = detail::utf8_byte_order_mark;
    for (std::size_t at = bytes.find(mark); at != std::string_view::npos; at = bytes.find(mark, at + 1)) {
      const std::string_view next = bytes.substr(at + mark.size(), 1);
      const bool starts_line = at == 0 || bytes[at - 1] == '\n' || bytes[at - 1] == '\r';
      if (starts_line && next.find_first_not_of("#!\r\n") != std::string_view::npos)
        return std::string(unreadable_mark);
    }
    return std::string();
  });
}

std::string apache_problem_with_myid(const std::filesystem::path& file) {
  return apache_problem_with(file, [](std::string_view bytes) -> std::string {
    if (bytes.starts_with(detail::utf8_byte_order_mark)) return unreadable_mark;
    // The server passes the first line to Long.parseLong without trimming it.
    std::string_view line = bytes.substr(0, bytes.find_first_of("\r\n"));
    if (line.starts_with('+') || line.starts_with('-')) line.remove_prefix(1);
    if (!line.empty() && line.find_first_not_of("0123456789") == std::string_view::npos) return {};
    return "the first line must contain only the server's number, without spaces";
  });
}

std::string problem_with_directory(std::string_view key, const std::string& value) {
  const auto has = [&value](const char* part) { return value.find(part) != std::string::npos; };
  const char* part = nullptr;
  if (value.starts_with('#') || has(" #") || has("	#")) part = "the text from # on";
  if (has(" ;") || has("	;")) part = "the text from ; on";
  if (value.starts_with('"') || value.starts_with('\'')) part = "the quotes";
  if (value.starts_with('~')) part = "the character ~";
  if (value.starts_with('$') || has("${")) part = "the name of the variable";
  if (std::error_code ignored; part == nullptr || std::filesystem::exists(value, ignored)) return {};
  return fmt::format(
      "{}: {} would be a part of the name of a new directory, '{}'; write only the full path on this line", key, part,
      value);
}

}  // namespace zkr::cli
