#include "server/storage/inspection.hpp"

#include <algorithm>

#include "server/storage/log_file.hpp"
#include "server/storage/record_codec.hpp"
#include "server/storage/snapshot.hpp"
#include "server/storage/snapshots.hpp"

namespace zkr::backend {

namespace {

using condition = file_report::condition;
using visitor = unique_function<void(const transaction&)>;

void mark_bad(file_report& report, condition how, std::string problem) {
  report.state = how;
  report.problem = std::move(problem);
}

/// Whether a file that was listed is gone, as after a running server's purge.
bool was_purged(const data_folder& folder, const std::string& path) {
  const std::size_t slash = path.rfind('/');
  const auto names = folder.files().list(path.substr(0, slash));
  return names && !std::binary_search(names->begin(), names->end(), path.substr(slash + 1));
}

result<std::unique_ptr<file>> open(const data_folder& folder, file_report& report) {
  auto opened = folder.files().open(report.file.path, open_mode::read);
  if (!opened) return opened;
  const auto size = (*opened)->size();
  if (!size) return size.error();
  report.bytes = *size;
  return opened;
}

result<void> read(const data_folder& folder, file_report& snapshot, bool& ends_early) {
  if (const auto opened = open(folder, snapshot); !opened) return opened.error();
  database held;
  if (const auto loaded = load_snapshot_file(folder, snapshot.file, held, &ends_early); !loaded) return loaded.error();
  snapshot.sessions = held.sessions().size();
  snapshot.nodes = held.nodes().size();
  return {};
}

enum class place { last, before_others };

result<void> read(file& opened, file_report& log, place where, visitor& visit) {
  log_reader entries(opened, log.file.path);
  if (auto failed = entries.start(); !failed) {
    if (where == place::before_others || log.bytes >= log_header_bytes) return failed;
    mark_bad(log, condition::torn, failed.error().detail());
    return {};
  }
  while (true) {
    const auto payload = entries.next();
    if (!payload.has_value()) return payload.error();
    if (!*payload) break;
    const auto decoded = decode_payload(**payload);
    if (!decoded) return damage(log.file.path, entries.offset(), "the entry cannot be decoded");
    if (log.transactions++ == 0) log.first_zxid = decoded->what.header.zxid;
    log.last_zxid = decoded->what.header.zxid;
    visit(decoded->what);
  }
  const auto tail = entries.tail();
  if (!tail) return tail.error();
  if (tail->is == log_tail::kind::clean) return {};
  auto end = damage(log.file.path, entries.offset(), tail->problem);
  if (tail->is == log_tail::kind::damaged) return end;
  mark_bad(log, tail->is == log_tail::kind::growing ? condition::unfinished : condition::torn, end.detail());
  return {};
}

}  // namespace

result<std::vector<file_report>> visit_log(const data_folder& folder, visitor visit,
                                           const writer_probe& may_be_written) {
  // Open the logs in advance. A running server purges the oldest logs, but an open file stays readable.
  constexpr std::size_t most_open_logs = 200;
  const auto files = folder.list_logs();
  if (!files) return files.error();
  std::vector<file_report> logs;
  std::vector<std::unique_ptr<file>> held;
  for (const data_file& one : *files) {
    logs.emplace_back().file = one;
    // Other errors are reported when the file is read.
    auto opened = open(folder, logs.back());
    const bool is_open = opened.has_value();
    held.push_back(is_open && logs.size() <= most_open_logs ? *std::move(opened) : nullptr);
    if (!is_open && was_purged(folder, one.path)) {
      logs.clear();
      held.clear();
    }
  }
  // Finds the last log with a complete header. A starting server sets the later logs aside, and treats this log as the last.
  auto last = logs.size();
  while (last > 1 && logs[last - 1].bytes < log_header_bytes) --last;
  for (std::size_t i = 0; i < logs.size(); ++i) {
    file_report& log = logs[i];
    const auto where = i + 1 >= last ? place::last : place::before_others;
    const auto opened = held[i] ? result<std::unique_ptr<file>>(std::move(held[i])) : open(folder, log);
    if (!opened && was_purged(folder, log.file.path)) {
      return error(errc::io_error, "read", log.file.path,
                   "a server has purged this log meanwhile; run the command again");
    }
    if (const auto done = opened ? read(**opened, log, where, visit) : opened.error(); !done) {
      mark_bad(log, condition::damaged, done.error().detail());
    } else if (log.state == condition::torn && where == place::last && may_be_written && may_be_written()) {
      log.state = condition::unfinished;
    }
  }
  return logs;
}

bool folder_report::is_sound() const {
  const auto damaged = [](const file_report& one) { return one.state == condition::damaged; };
  return start.has_value() && std::none_of(snapshots.begin(), snapshots.end(), damaged) &&
         std::none_of(logs.begin(), logs.end(), damaged);
}

result<folder_report> inspect(const data_folder& folder, const writer_probe& may_be_written) {
  folder_report report;
  const auto snapshots = folder.list_snapshots();
  if (!snapshots) return snapshots.error();
  for (const data_file& one : *snapshots) {
    file_report snapshot;
    snapshot.file = one;
    bool ends_early = false;
    if (const auto done = read(folder, snapshot, ends_early); !done) {
      if (was_purged(folder, one.path)) continue;
      const bool is_being_written = &one == &snapshots->back() && ends_early && may_be_written && may_be_written();
      mark_bad(snapshot, is_being_written ? condition::unfinished : condition::damaged, done.error().detail());
    }
    report.snapshots.push_back(std::move(snapshot));
  }
  auto logs = visit_log(
      folder, [](const transaction&) {}, may_be_written);
  if (!logs) return std::move(logs).error();
  report.logs = *std::move(logs);
  report.start = preview_recovery(folder, report.state, {.may_be_written = may_be_written});
  const auto warnings = check_snapshots_aside(folder);
  if (!warnings) report.start = warnings.error();
  if (report.start) report.start->notes.insert(report.start->notes.end(), warnings->begin(), warnings->end());
  return report;
}

// A running server may create and purge files during the load, which can look like damage. A load that reports any problem
// is therefore repeated if the directory's file names have changed meanwhile.
result<recovered> preview_recovery(const data_folder& folder, database& into, load_options options) {
  constexpr int most_attempts = 20;
  options.at_ends = load_options::ends::dry_run;
  const auto list_names = [&folder] {
    const auto in = [&folder](const std::string& directory) {
      return folder.files().list(directory).value_or(std::vector<std::string>());
    };
    return std::pair(in(folder.snapshots()), in(folder.logs()));
  };
  for (int attempt = 1;; ++attempt) {
    const auto before = list_names();
    into = database();
    auto found = load(folder, into, options);
    const bool is_plain = found && found->notes.empty() && !found->incomplete_until;
    if (is_plain || attempt == most_attempts) return found;
    // Also retries if the snapshot is ahead of a running server's logs. A follower can apply a transaction before it has
    // logged it, so the logs may catch up soon.
    const bool lags = found && found->incomplete_until && options.may_be_written && options.may_be_written();
    if (!lags && before == list_names()) return found;
  }
}

}  // namespace zkr::backend
