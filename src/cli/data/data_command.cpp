#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "cli/common/acl_text.hpp"
#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"
#include "cli/data/data_request.hpp"
#include "cli/transfer/whole_trees.hpp"
#include "cli/trees/node_line.hpp"
#include "server/state/database.hpp"
#include "server/state/transaction.hpp"
#include "server/storage/checksum.hpp"
#include "server/storage/inspection.hpp"
#include "zkrecipes/errc.hpp"

namespace zkr::cli {
namespace {

using namespace backend;
using json = nlohmann::ordered_json;

// Converts the contents of a data directory to JSON objects, and those to lines of text.

enum class data_of_nodes { left_out, shown };

json acl_json(const acl_list& list) {
  json entries = json::array();
  for (const acl_entry& one : list) entries.push_back(acl_text(one));
  return entries;
}

void put_length(json& into, const wire::buffer& data) {
  if (data) into["data_length"] = data->size();
}

std::string_view name_of(node_kind kind) {
  switch (kind) {
    case node_kind::persistent: break;
    case node_kind::ephemeral: return "ephemeral";
    case node_kind::container: return "container";
    case node_kind::ttl: return "ttl";
  }
  return "persistent";
}

// Each overload adds the type and the fields of a record.

void put(json& into, const error_record& record) {
  into["type"] = "error";
  into["error"] = to_string(record.code);
}

void put(json& into, const create_record& record) {
  into["type"] = "create";
  into["path"] = record.path;
  if (record.kind != node_kind::persistent) into["kind"] = name_of(record.kind);
  if (record.kind == node_kind::ttl) into["ttl_ms"] = record.ttl_ms;
  put_length(into, record.data);
  into["acl"] = acl_json(record.acl);
}

void put(json& into, const remove_record& record) {
  into["type"] = record.reaped ? "reap" : "delete";
  into["path"] = record.path;
}

void put(json& into, const set_data_record& record) {
  into["type"] = "set";
  into["path"] = record.path;
  put_length(into, record.data);
  into["version"] = record.version;
}

void put(json& into, const set_acl_record& record) {
  into["type"] = "set_acl";
  into["path"] = record.path;
  into["acl"] = acl_json(record.acl);
  into["version"] = record.version;
}

void put(json& into, const check_record& record) {
  into["type"] = "check";
  into["path"] = record.path;
  into["version"] = record.version;
}

void put(json& into, const create_session_record& record) {
  into["type"] = "create_session";
  into["timeout_ms"] = record.timeout_ms;
}

void put(json& into, const close_session_record& record) {
  into["type"] = "close_session";
  into["paths"] = record.paths;
}

void put(json& into, const multi_record& record) {
  into["type"] = "multi";
  json operations = json::array();
  for (const operation_record& one : record.operations) {
    std::visit([&](const auto& what) { put(operations.emplace_back(json::object()), what); }, one);
  }
  into["operations"] = std::move(operations);
}

struct path_finder {
  std::string_view top;

  bool operator()(const error_record&) const { return false; }
  bool operator()(const create_session_record&) const { return false; }
  bool operator()(const close_session_record& record) const {
    return std::any_of(record.paths.begin(), record.paths.end(),
                       [this](const std::string& one) { return is_at_or_below(one, top); });
  }
  bool operator()(const multi_record& record) const {
    return std::any_of(record.operations.begin(), record.operations.end(),
                       [this](const operation_record& one) { return std::visit(*this, one); });
  }
  template <typename Record>
  bool operator()(const Record& record) const {
    return is_at_or_below(record.path, top);
  }
};

std::string object_line(const json& object);

std::string value_text(const std::string& name, const json& value) {
  const auto ends = [&](std::string_view end) { return std::string_view(name).ends_with(end); };
  if (value.is_string()) return printable(value.get<std::string>());
  if (value.is_array()) {
    std::string list;
    for (const json& one : value) {
      list += list.empty() ? "" : one.is_object() ? "; " : ",";
      list += one.is_object() ? object_line(one) : value_text("", one);
    }
    return "[" + list + "]";
  }
  if (value.is_number() && (ends("zxid") || name == "session" || name == "ephemeral_owner")) {
    return hex(value.get<std::int64_t>());
  }
  return value.dump();
}

json transaction_json(const backend::transaction& what) {
  json object{{"zxid", what.header.zxid},
              {"time_ms", what.header.time_ms},
              {"session", what.header.session},
              {"session_hex", hex(what.header.session)},
              {"cxid", what.header.cxid}};
  std::visit([&](const auto& record) { put(object, record); }, what.record);
  return object;
}

json node_json(const database& of, const backend::node& which, data_of_nodes data) {
  json object{{"path", which.path}};
  const node_kind kind = which.kind;
  if (kind != node_kind::persistent) object["kind"] = name_of(kind);
  if (kind == node_kind::ttl) object["ttl_ms"] = ttl_of(which.owner);
  object["stat"] = stat_json(client_stat(which));
  object["acl"] = acl_json(of.acl_of(which));
  if (data == data_of_nodes::shown) put_data(object, which.data);
  return object;
}

json session_json(const database& of, std::int64_t id) {
  json ephemerals = json::array();
  for (const auto& [zxid, one] : of.nodes().ephemerals_of(id)) ephemerals.push_back(one->path);
  return {{"session", id},
          {"session_hex", hex(id)},
          {"timeout_ms", of.sessions().at(id)},
          {"ephemerals", std::move(ephemerals)}};
}

/// Formats the fields of an object as "name=value" on one line, without a newline. Zxids and session IDs are
/// hexadecimal, times are in UTC, and text is escaped for a terminal. The path or zxid at the start of the line has no
/// name.
std::string object_line(const json& object) {
  std::string line;
  for (const auto& [name, value] : object.items()) {
    if (std::string_view(name).ends_with("_hex")) continue;  // The line already shows the number in hexadecimal.
    const bool begins = line.empty();
    if (!begins) line += ' ';
    const bool is_time = name == "time_ms" || name == "ctime_ms" || name == "mtime_ms";
    if (value.is_object()) {
      line += object_line(value);
    } else if (is_time) {
      line += fmt::format("{}={}", name.substr(0, name.size() - 3), utc(value.get<std::int64_t>()));
    } else if (name == "type" || (begins && (name == "path" || name == "zxid"))) {
      line += value_text(name, value);
    } else {
      line += fmt::format("{}={}", name, value_text(name, value));
    }
  }
  return line;
}

/// Whether a transaction affects the znode at `path` or one of its descendants.
bool concerns(const backend::transaction& what, std::string_view path) {
  return std::visit(path_finder{path}, what.record);
}

constexpr const char* data_footer =
    R"(DIR is the dataDir of `zkr server` or of Apache ZooKeeper. These commands do not modify or lock it. If a server is
running on DIR, they show the state at one point in time, and the server may already be ahead of it.

Examples:
  zkr data check /var/lib/zk                  Check the files and show what a server would load from them
  zkr data dump /var/lib/zk --data            Print all sessions and znodes, including their data
  zkr data log /var/lib/zk --path /app        Print the transactions that affect /app or its descendants
  zkr data export /var/lib/zk /app            Export /app and its descendants for `zkr import`
  zkr data restore /var/lib/zk --to 0x1f -o /var/lib/zk-before)";

/// Buffers lines of output, and writes them in chunks.
class output {
 public:
  explicit output(bool json_text) : json_text_(json_text) {}

  void add(const json& object) {
    if (status_ != exit_status::ok) return;
    text_ += json_text_ ? json_line(object) : object_line(object);
    text_ += '\n';
    if (text_.size() >= piece_bytes) flush();
  }
  int flush() {
    if (status_ == exit_status::ok && !text_.empty()) status_ = print_raw(text_);
    text_.clear();
    return status_;
  }

 private:
  static constexpr std::size_t piece_bytes = 1U << 16U;
  bool json_text_;
  std::string text_;
  int status_ = exit_status::ok;
};

// ---- check ----------------------------------------------------------------------------------------------------------

std::string condition_of(const file_report& one) {
  switch (one.state) {
    case file_report::condition::sound: break;
    case file_report::condition::unfinished: return "being written";
    case file_report::condition::torn: return "torn end " + one.problem;
    case file_report::condition::damaged: return "damaged " + one.problem;
  }
  return "good";
}

std::string name_of(const data_file& file) { return printable(file.path.substr(file.path.rfind('/') + 1)); }

int check(const folder_request& asked) {
  const looked_at at(asked);
  const auto report = inspect(at.folder(), at.probe());
  if (!report) return print_error(report.error());
  text_table table({"file", ">first zxid", ">last zxid", ">records", ">sessions", ">nodes", ">bytes", "state"});
  for (const file_report& one : report->snapshots) {
    const bool read = one.state == file_report::condition::sound;
    table.add({name_of(one.file), "", hex(one.file.zxid), "", read ? std::to_string(one.sessions) : "",
               read ? std::to_string(one.nodes) : "", std::to_string(one.bytes), condition_of(one)});
  }
  for (const file_report& one : report->logs) {
    const bool any = one.transactions > 0;
    table.add({name_of(one.file), any ? hex(one.first_zxid) : "", any ? hex(one.last_zxid) : "",
               std::to_string(one.transactions), "", "", std::to_string(one.bytes), condition_of(one)});
  }
  std::string text = table.text() + '\n';
  if (!report->start) {
    text += fmt::format("a server would refuse to start: {}\n", printable(report->start.error().message()));
  } else if (report->start->fresh) {
    text += "a server would find no data and start with an empty tree\n";
  } else {
    const auto& start = *report->start;
    if (const auto servable = check_servable(at.folder(), start, report->state); !servable) {
      const std::string why = servable.error().message();
      text += fmt::format("a server would refuse to start: {}\n", printable(why));
      if (const std::string warning = start.warning(); why.find(warning) == std::string::npos) text += warning + '\n';
    } else {
      text += fmt::format("a server would load {} and {} transactions, up to {}: {} sessions, {} nodes\n",
                          name_of({0, start.snapshot}), start.transactions, hex(report->state.last_zxid()),
                          report->state.sessions().size(), report->state.nodes().size());
    }
    for (const std::string& note : start.notes) text += fmt::format("it would report: {}\n", printable(note));
  }
  if (const int printed = print_raw(text); printed != exit_status::ok) return printed;
  return report->is_sound() ? require_complete(at.is_complete(*report->start), asked) : exit_status::failure;
}

// ---- dump -----------------------------------------------------------------------------------------------------------

int dump(const folder_request& asked) {
  const looked_at at(asked);
  database state;
  const auto start = preview_recovery(at.folder(), state, {.may_be_written = at.probe()});
  if (!start) return print_error(start.error());
  looked_at::print_notes(*start);
  if (const int status = require_complete(at.is_complete(*start), asked); status != exit_status::ok) return status;
  output out(asked.json_text);
  std::vector<std::int64_t> sessions;
  for (const auto& [id, timeout] : state.sessions()) sessions.push_back(id);
  std::sort(sessions.begin(), sessions.end());
  for (const std::int64_t id : sessions) out.add(session_json(state, id));
  std::vector<const backend::node*> nodes;
  walk(state.nodes(), [&](const backend::node& one) { nodes.push_back(&one); });
  std::sort(nodes.begin(), nodes.end(),
            [](const backend::node* a, const backend::node* b) { return a->path < b->path; });
  const auto data = asked.with_data ? data_of_nodes::shown : data_of_nodes::left_out;
  for (const backend::node* one : nodes) out.add(node_json(state, *one, data));
  return out.flush();
}

// ---- log ------------------------------------------------------------------------------------------------------------

int log(const folder_request& asked) {
  const looked_at at(asked);
  output out(asked.json_text);
  std::optional<std::int64_t> previous;
  if (asked.from > 0) previous = asked.from - 1;
  bool is_complete = !at.lacks_logs();
  const auto logs = visit_log(
      at.folder(),
      [&](const backend::transaction& what) {
        const std::int64_t zxid = what.header.zxid;
        if (zxid < asked.from) return;
        if (previous && zxid - 1 > *previous && *previous < asked.to && end_of_gap(at.folder(), *previous, zxid)) {
          print_message("data: warning: no readable log has the transactions {} to {}", hex(*previous + 1),
                        hex(zxid - 1));
          is_complete = false;
        }
        previous = zxid;
        if (zxid > asked.to) return;
        if (asked.path == "/" || concerns(what, asked.path)) out.add(transaction_json(what));
      },
      at.probe());
  int status = out.flush();
  if (!logs) return print_error(logs.error());
  // Warn if a snapshot is newer than the last logged transaction. The exception is a running server whose logs had some of the
  // requested transactions. That server may have written the snapshot after this command read the logs.
  if (previous && *previous < asked.to && end_of_gap(at.folder(), *previous, std::nullopt) &&
      (previous == asked.from - 1 || !at.probe()())) {
    print_message("data: warning: no readable log has the transactions from {} on", hex(*previous + 1));
    is_complete = false;
  }
  for (const file_report& one : *logs) {
    if (one.state == file_report::condition::sound || one.state == file_report::condition::unfinished) continue;
    print_message("data: {}: {}", printable(one.file.path), printable(condition_of(one)));
    if (one.state == file_report::condition::damaged) status = exit_status::failure;
  }
  return status == exit_status::ok ? require_complete(is_complete, asked) : status;
}

// ---- the command line -----------------------------------------------------------------------------------------------

void add_zxid(CLI::App& command, const char* name, std::int64_t& into, const char* meaning) {
  add_parsed(command, name, into, parse_zxid, "a zxid; expected a number such as 0x1f or 31", meaning)
      ->type_name("ZXID");
}

using folder_action = int (*)(const folder_request&);

CLI::App* add(CLI::App& to, command_line& line, const char* name, const char* meaning,
              const std::shared_ptr<folder_request>& asked, folder_action what) {
  auto* command = to.add_subcommand(name, meaning);
  command->add_option("DIR", asked->data_dir, "Data directory of the server (dataDir)")->required()->type_name("");
  command
      ->add_option("--data-log", asked->log_dir,
                   "Directory of the transaction logs (dataLogDir; default: the data directory)")
      ->type_name("DIR");
  command->add_flag("--allow-incomplete", asked->allow_incomplete,
                    "Accept a wrong digest or missing transactions. Only `log` accepts a gap\n"
                    "in the logs after the snapshot");
  line.on(command, [asked, what] { return what(*asked); });
  return command;
}

}  // namespace

void add_data_command(CLI::App& app, command_line& line) {
  auto* data = app.add_subcommand("data", "Check, dump, export or restore from the data directory of a server");
  data->require_subcommand(1);
  data->footer(data_footer);
  const auto asked = std::make_shared<folder_request>();
  add(*data, line, "check", "Check the snapshots and logs for damage and show what a server would load", asked, check);
  auto* dumping =
      add(*data, line, "dump", "Print the sessions and znodes that a server would load at startup", asked, dump);
  dumping->add_flag("--json", asked->json_text, "Print one JSON object per line");
  dumping->add_flag("--data", asked->with_data, "Also print the data of each znode");
  auto* exporting = add(*data, line, "export", "Export a znode and its descendants as JSON lines for `zkr import`",
                        asked, export_folder);
  add_path(*exporting, asked->path)->required(false)->description("Root of the subtree to export (default: /)");
  exporting->add_option("-o,--output", asked->output, "Write to FILE (default or -: standard output)")
      ->type_name("FILE");
  auto* restoring =
      add(*data, line, "restore", "Create a new data directory with the state at an earlier transaction or time", asked,
          restore_folder);
  restoring
      ->add_option("--to", asked->moment,
                   "Last transaction to include, as a zxid (0x1f) or a time (2026-03-01T09:30:00Z)")
      ->required()
      ->type_name("ZXID|TIME");
  restoring->add_option("-o,--output", asked->output, "Data directory to create (it must be empty if it exists)")
      ->required()
      ->type_name("DIR");
  auto* logging = add(*data, line, "log", "Print the transactions in the transaction logs", asked, log);
  logging->add_flag("--json", asked->json_text, "Print one JSON object per line");
  add_zxid(*logging, "--from", asked->from, "First transaction to print (default: the oldest)");
  add_zxid(*logging, "--to", asked->to, "Last transaction to print (default: the newest)");
  logging->add_option("--path", asked->path, "Print only transactions that affect PATH or its descendants")
      ->check(path_validator())
      ->type_name("PATH");
  add_export_command(app, line);
  add_import_command(app, line);
}

}  // namespace zkr::cli
