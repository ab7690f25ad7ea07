#include "cli/common/read_file.hpp"

#include <utility>

#include "cli/common/text.hpp"
#include "cli/files/input_file.hpp"

namespace zkr::cli {
namespace {

std::optional<std::string> content_or_print_error(result<std::string> content) {
  if (content) return *std::move(content);
  print_message("{}", printable(content.error().detail()));
  return std::nullopt;
}

}  // namespace

std::optional<std::string> read_file(const std::string& name) { return content_or_print_error(read_bytes(name)); }

std::optional<std::string> read_text_file(const std::string& name, std::size_t max_bytes) {
  return content_or_print_error(read_text(name, max_bytes));
}

}  // namespace zkr::cli
