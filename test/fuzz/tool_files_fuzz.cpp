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
#include "cli/common/text.hpp"
#include "cli/files/defaults_text.hpp"
#include "cli/files/line_reader.hpp"
#include "cli/files/text_lines.hpp"
#include "cli/nodes/config_file.hpp"
#include "cli/nodes/config_json.hpp"
#include "cli/trees/node_line.hpp"
#include "cli/views/history_text.hpp"
#include "core/descriptor.hpp"
#include "core/saved_text.hpp"
#include "recipes/scheduled_job/job_plan.hpp"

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
  const bool is_text = whole.has_value();
  const detail::descriptor file(::memfd_create("fuzz", MFD_CLOEXEC));
  require(::write(file.get(), bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()), "the file is written");
  auto reader = cli::line_reader::open("/proc/self/fd/" + std::to_string(file.get()));
  require(reader.has_value(), "the file can be opened");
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
  const auto history = zkr::recipes::parse_job_history(text);
  if (!history) return;
  const auto back = zkr::recipes::parse_job_history(zkr::recipes::job_history_text(*history));
  require(back && *back == *history, "a job history is read back unchanged");
  require(cli::runs_json(history->records).size() == history->records.size(), "every entry is shown");
  (void)cli::runs_table(history->records);
  constexpr zkr::job_time now{std::chrono::milliseconds(1'800'000'000'000)};
  (void)cli::judge_job(history->records, now, cli::default_job_grace);
  for (const char* schedule : {"@once-per 1h", "@every 1s", "0 3 * * 1-5"}) {
    const auto plan = zkr::recipes::plan_job(
        *history, {.path = "/job", .schedule = zkr::job_schedule::parse(schedule, "UTC").value()},
        {.clocks = {.host = now, .server = now}});
    require(plan.attempt == 0 || plan.history.records.front().started == now, "a run is recorded when it starts");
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
