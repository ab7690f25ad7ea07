// Fuzzes the parsers of the tool. The first byte of an input selects the parser, and the rest is its text.

#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/acl_text.hpp"
#include "cli/common/job_runs.hpp"
#include "cli/common/text.hpp"
#include "cli/files/defaults_text.hpp"
#include "cli/files/line_reader.hpp"
#include "cli/files/text_lines.hpp"
#include "cli/nodes/config_file.hpp"
#include "cli/nodes/config_json.hpp"
#include "cli/trees/node_line.hpp"
#include "core/descriptor.hpp"
#include "core/saved_text.hpp"

namespace tool_files_fuzz {
namespace {

namespace cli = zkr::cli;
namespace detail = zkr::detail;

void require(bool holds, const char* property) {
  if (holds) return;
  std::fprintf(stderr, "violated: %s\n", property);
  std::abort();
}

/// The reader of single lines and the reader of whole files must agree.
void fuzz_lines(std::string_view bytes) {
  const auto whole = detail::decode_saved(bytes);
  const bool is_text = whole && whole->find('\0') == std::string::npos;
  const detail::descriptor file(::memfd_create("fuzz", MFD_CLOEXEC));
  require(::write(file.get(), bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()), "the file is written");
  auto reader = cli::line_reader::open("/proc/self/fd/" + std::to_string(file.get()));
  require(reader || !whole, "a text file can be opened");
  if (!reader) return;
  std::string_view rest = is_text ? std::string_view(*whole) : std::string_view();
  for (;;) {
    const auto start = reader->tell();
    const auto line = reader->next();
    require(line.has_value() || !is_text, "every line of a text file can be read");
    if (!line.has_value()) return;
    if (!*line) break;
    const std::string first(**line);
    require(!is_text || first == cli::take_first_line(rest), "both readers return the same line");
    reader->seek(start);
    const auto again = reader->next();
    require(again.has_value() && *again == first, "a line is the same after a seek");
  }
  require(is_text && rest.empty(), "only a text file is read to its end, and no line is left out");
}

void check_published(const zkr::result<cli::config_file>& file) {
  require(file || !file.error().detail().empty(), "an error has a message");
  if (!file) return;
  require(!file->content.empty(), "a configuration has a key");
  const auto document = cli::config_json(1, file->content);
  if (!document) return;
  const auto back = cli::parse_config_file(document->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace),
                                           cli::config_format::detect);
  require(back && back->content == file->content, "the output of config get --json is read back unchanged");
}

void fuzz_configuration(std::string_view bytes) {
  const auto text = detail::decode_saved(bytes);
  if (!text) return;
  for (const char* name : {"app", "app.env", "app.json", "app.properties"}) {
    check_published(cli::parse_named_config_file(*text, name));
  }
  check_published(cli::parse_config_file(*text, cli::config_format::lines));
}

void fuzz_defaults(std::string_view bytes) {
  const auto text = detail::decode_saved(bytes);
  if (!text) return;
  const auto entries = cli::parse_defaults(*text);
  require(entries || entries.error().detail().starts_with("line "), "an error names the line");
  if (!entries) return;
  for (const cli::default_entry& entry : *entries) {
    if (!entry.value) continue;
    using enum cli::list_kind;
    for (const cli::list_kind kind : {single, words, acl_entries, credentials}) {
      for (const std::string& value : cli::split_default(*entry.value, kind).value_or(std::vector<std::string>())) {
        require(!value.empty() && entry.value->find(value) != std::string::npos, "a value is a part of its line");
      }
    }
  }
}

void fuzz_export_line(std::string_view text) {
  const auto node = cli::parse_line(text);
  if (!node) return;
  const auto line = cli::to_line(*node);
  require(static_cast<bool>(line), "an imported znode can be exported");
  const auto back = cli::parse_line(*line);
  require(back && back->path == node->path && back->data == node->data && back->acl == node->acl &&
              back->kind == node->kind && back->ttl_ms == node->ttl_ms && back->next_sequence == node->next_sequence,
          "an exported znode is read back unchanged");
}

void fuzz_job_history(std::string_view text) {
  const auto runs = cli::parse_runs(text);
  if (!runs) return;
  const auto back = cli::parse_runs(cli::runs_json(*runs).dump());
  require(back && cli::runs_table(*back) == cli::runs_table(*runs), "a job history is read back unchanged");
  constexpr std::int64_t now_ms = 1'800'000'000'000;
  for (const std::int64_t period_ms : {1, 3'600'000}) {
    require(cli::next_run(*runs, now_ms, period_ms).value_or(now_ms) <= now_ms, "no run is scheduled in the future");
  }
}

void fuzz_acl(std::string_view text) {
  const std::string message = cli::acl_argument_error(text);
  require(detail::is_utf8(message) && cli::printable(message) == message, "a message is safe for a terminal");
  const auto entry = cli::parse_acl(text);
  require(entry ? cli::parse_acl(cli::acl_text(*entry)) == entry : !message.empty(),
          "an ACL entry is read back unchanged, and other text has a message");
}

/// The digits 0 to 5 select these in order.
constexpr std::array parsers{fuzz_lines,       fuzz_configuration, fuzz_defaults,
                             fuzz_export_line, fuzz_job_history,   fuzz_acl};

}  // namespace
}  // namespace tool_files_fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using tool_files_fuzz::parsers;
  if (size > 0) parsers.at(data[0] % parsers.size())({reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
