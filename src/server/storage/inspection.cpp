#include "server/storage/inspection.hpp"

#include <algorithm>

#include "server/storage/log_file.hpp"
#include "server/storage/record_codec.hpp"
#include "server/storage/snapshot.hpp"

namespace zkr::backend {

namespace {

using condition = file_report::condition;
using visitor = unique_function<void(const transaction&)>;

constexpr int most_attempts = 5;

void spoil(file_report& report, condition how, std::string problem) {
  report.state = how;
  report.problem = std::move(problem);
}

result<std::unique_ptr<file>> open(const data_folder& folder, file_report& report) {
  auto opened = folder.files().open(report.file.path, open_mode::read);
  if (!opened) return opened;
  const auto size = (*opened)->size();
  if (!size) return size.error();
  report.bytes = *size;
  return opened;
}

result<void> read(const data_folder& folder, file_report& snapshot) {
  const auto opened = open(folder, snapshot);
  if (!opened) return opened.error();
  const auto complete = looks_complete(**opened, snapshot.file.path);
  if (!complete.has_value()) return complete.error();
  if (!*complete) return error(errc::io_error, "read", snapshot.file.path, "the snapshot is incomplete");
  database held;
  if (auto failed = read_snapshot(**opened, snapshot.file.path, snapshot.file.zxid, held); !failed) {
    return failed.error();
  }
  snapshot.sessions = held.sessions().size();
  snapshot.nodes = held.nodes().size();
  return {};
}

enum class place { last, before_others };

result<void> read(const data_folder& folder, file_report& log, place where, visitor& visit) {
  const auto opened = open(folder, log);
  if (!opened) return opened.error();
  log_reader entries(**opened, log.file.path);
  if (auto failed = entries.start(); !failed) {
    if (where == place::before_others || log.bytes >= log_header_bytes) return failed;
    spoil(log, condition::torn, failed.error().detail());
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
  spoil(log, condition::torn, end.detail());
  return {};
}

}  // namespace

result<std::vector<file_report>> visit_log(const data_folder& folder, visitor visit) {
  const auto files = folder.list_logs();
  if (!files) return files.error();
  std::vector<file_report> logs;
  for (const data_file& one : *files) {
    logs.emplace_back().file = one;
    // What is wrong with the file itself comes up when it is read.
    static_cast<void>(open(folder, logs.back()));
  }
  // A start removes last logs without a header; the one before them is the last then.
  auto last = logs.size();
  while (last > 1 && logs[last - 1].bytes < log_header_bytes) --last;
  for (std::size_t i = 0; i < logs.size(); ++i) {
    const auto where = i + 1 >= last ? place::last : place::before_others;
    if (auto failed = read(folder, logs[i], where, visit); !failed) {
      spoil(logs[i], condition::damaged, failed.error().detail());
    }
  }
  return logs;
}

namespace {

result<folder_report> inspect_once(const data_folder& folder) {
  folder_report report;
  const auto snapshots = folder.list_snapshots();
  if (!snapshots) return snapshots.error();
  for (const data_file& one : *snapshots) {
    file_report& snapshot = report.snapshots.emplace_back();
    snapshot.file = one;
    if (auto failed = read(folder, snapshot); !failed) {
      spoil(snapshot, condition::damaged, failed.error().detail());
    }
  }
  auto logs = visit_log(folder, [](const transaction&) {});
  if (!logs) return std::move(logs).error();
  report.logs = *std::move(logs);
  load_options options;
  options.at_ends = load_options::ends::foresee;
  report.start = load(folder, report.state, options);
  return report;
}

}  // namespace

bool folder_report::is_sound() const {
  const auto damaged = [](const file_report& one) { return one.state == condition::damaged; };
  return start.has_value() && std::none_of(snapshots.begin(), snapshots.end(), damaged) &&
         std::none_of(logs.begin(), logs.end(), damaged);
}

namespace {

// Where a server works on the folder, files come and go meanwhile: what does not succeed is tried again then.
template <typename Look, typename Succeeded>
std::invoke_result_t<Look> look_again(const data_folder& folder, Look look, Succeeded succeeded) {
  for (int attempt = 1;; ++attempt) {
    const auto before = folder.files().list(folder.snapshots());
    if (!before) return before.error();
    auto found = look();
    if (succeeded(found) || attempt == most_attempts) return found;
    const auto after = folder.files().list(folder.snapshots());
    if (!after) return after.error();
    if (*before == *after) return found;
  }
}

}  // namespace

result<folder_report> inspect(const data_folder& folder) {
  return look_again(
      folder, [&] { return inspect_once(folder); },
      [](const result<folder_report>& report) { return report && report->is_sound(); });
}

result<recovered> foresee(const data_folder& folder, database& into, load_options options) {
  options.at_ends = load_options::ends::foresee;
  const auto look = [&] {
    into = database();
    return load(folder, into, options);
  };
  return look_again(folder, look, [](const result<recovered>& found) { return found.has_value(); });
}

}  // namespace zkr::backend
