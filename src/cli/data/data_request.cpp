#include "cli/data/data_request.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <thread>
#include <vector>

#include "cli/common/exit_status.hpp"
#include "cli/common/read_file.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "server/storage/checksum.hpp"
#include "server/storage/log_file.hpp"
#include "server/storage/snapshots.hpp"

namespace zkr::cli {
namespace {

/// Lists a directory. After an error, returns the entries that were read so far.
std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> paths;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(directory, failed), end; !failed && at != end; at.increment(failed)) {
    paths.push_back(at->path());
  }
  return paths;
}

bool may_have_changes_after(const backend::data_folder& in, const backend::data_file& snapshot, std::int64_t last) {
  backend::database state;
  if (const auto loaded = backend::load_snapshot_file(in, snapshot, state); !loaded) {
    print_message("data: warning: {}", printable(loaded.error().message()));
    return true;
  }
  const auto is_between = [&](std::int64_t zxid) { return zxid > last && zxid < snapshot.zxid; };
  bool found = false;
  walk(state.nodes(),
       [&](const backend::node& one) { found = found || is_between(one.mzxid) || is_between(one.pzxid); });
  return found;
}

}  // namespace

looked_at::looked_at(const folder_request& asked)
    : files_(backend::make_posix_file_system()),
      folder_(backend::data_folder::at(*files_, asked.data_dir, asked.log_dir)),
      first_times_(read_times()),
      lacks_logs_(backend::may_lack_logs(folder_)) {
  // Without a log, the files cannot prove that there was no write after the snapshot.
  if (lacks_logs_) {
    print_message(
        "data: warning: {} has no transaction log, so changes after the newest snapshot may be missing; if the server "
        "has a dataLogDir, pass it with --data-log",
        printable(asked.log_dir.empty() ? asked.data_dir : asked.log_dir));
  }
  if (!is_locked() && !is_open_for_writing()) return;
  is_in_use_ = true;
  print_message("data: a server is using {}; the output may not include its latest changes", printable(asked.data_dir));
}

void looked_at::print_notes(const backend::recovered& loaded) {
  for (const std::string& note : loaded.notes) {
    print_message("data: a server would report: {}", printable(note));
  }
  if (const std::string warning = loaded.warning(); !warning.empty()) {
    print_message("data: warning: {}", warning);
  }
}

bool looked_at::is_complete(const backend::recovered& loaded) const {
  if (lacks_logs_ || !loaded.warning().empty()) return false;
  // Logs that end before the snapshot are normal while a server is running, because the server may have received that
  // snapshot from the leader a moment ago.
  if (!loaded.logged_until || !end_of_gap(folder_, *loaded.logged_until, loaded.snapshot_zxid + 1) || is_in_use())
    return true;
  print_message(
      "data: warning: the logs end at {}, before the snapshot of {}, so newer logs with later changes may be missing",
      hex(*loaded.logged_until), hex(loaded.snapshot_zxid));
  return false;
}

bool looked_at::is_in_use() const {
  if (!is_in_use_) is_in_use_ = is_changing() || is_open_for_writing();
  return *is_in_use_;
}

bool looked_at::is_locked() const {
  struct ::stat lock {};
  if (::stat(folder_.lock_path().c_str(), &lock) != 0) return false;
  const std::string inode = fmt::format(" {:02x}:{:02x}:{} ", major(lock.st_dev), minor(lock.st_dev), lock.st_ino);
  const auto locks = read_file("/proc/locks");
  return locks && locks->find(inode) != std::string::npos;
}

// Looks in /proc for a process that writes to the directory. Apache ZooKeeper does not lock the directory, but keeps its log
// open. This check misses the processes of other users and of other containers.
bool looked_at::is_open_for_writing() const {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const std::array directories{fs::canonical(folder_.snapshots(), ignored), fs::canonical(folder_.logs(), ignored)};
  for (const fs::path& process : entries_of("/proc")) {
    for (const fs::path& link : entries_of(process / "fd")) {
      const fs::path directory = fs::read_symlink(link, ignored).parent_path();
      if (directory.empty() || (directory != directories[0] && directory != directories[1])) continue;
      const fs::perms mode = fs::symlink_status(link, ignored).permissions();
      if (!ignored && (mode & fs::perms::owner_write) != fs::perms::none) return true;
    }
  }
  return false;
}

// Waits briefly for the files to change. A server that is in the middle of writing a file will write again soon.
bool looked_at::is_changing() const {
  using namespace std::chrono_literals;
  auto newest = std::filesystem::file_time_type::min();
  for (const auto& [name, time] : first_times_) newest = std::max(newest, time);
  const auto now = std::filesystem::file_time_type::clock::now;
  const auto deadline = std::min(now(), newest) + 2s;
  while (read_times() == first_times_) {
    if (now() >= deadline) return false;
    std::this_thread::sleep_for(20ms);
  }
  return true;
}

looked_at::file_times looked_at::read_times() const {
  file_times times;
  std::error_code ignored;
  for (const std::string& directory : {folder_.snapshots(), folder_.logs()}) {
    for (const auto& path : entries_of(directory)) times[path] = std::filesystem::last_write_time(path, ignored);
  }
  return times;
}

std::optional<std::int64_t> end_of_gap(const backend::data_folder& in, std::int64_t last,
                                       std::optional<std::int64_t> next) {
  if (next && *next > last + 1 && !backend::starts_epoch(*next - 1)) return next;
  for (const auto& one : in.list_snapshots().value_or(std::vector<backend::data_file>())) {
    if (one.zxid <= last || (next && one.zxid >= *next)) continue;
    // A snapshot that is newer than `last` normally shows a gap in the logs. A snapshot at the start of an epoch does not,
    // because an election can write it without any new transaction. So check the content of such a snapshot.
    if (!backend::starts_epoch(one.zxid) || may_have_changes_after(in, one, last)) return one.zxid;
  }
  return std::nullopt;
}

int require_complete(bool is_complete, const folder_request& asked) {
  if (is_complete || asked.allow_incomplete) return exit_status::ok;
  return exit_with(
      exit_status::failure,
      "data: the directory is incomplete; use another copy, or --allow-incomplete to accept what this one has");
}

std::optional<std::int64_t> parse_zxid(std::string_view text) {
  const auto zxid =
      text.starts_with("0x") ? parse_number<std::int64_t>(text.substr(2), 16) : parse_number<std::int64_t>(text);
  if (zxid < 0) return std::nullopt;
  return zxid;
}

std::optional<std::int64_t> parse_utc(std::string text) {
  constexpr std::size_t date_length = 10;
  if (text.size() > date_length && text[date_length] == ' ') text[date_length] = 'T';
  std::tm broken{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &broken);
  if (rest == nullptr) return std::nullopt;
  std::int64_t milliseconds = 0;
  if (*rest == '.') {
    for (std::int64_t unit = 100; *++rest >= '0' && *rest <= '9'; unit /= 10) milliseconds += (*rest - '0') * unit;
  }
  std::tm zone{};
  const char* const end = *rest == 'Z' ? rest + 1 : ::strptime(rest + (*rest != '\0' ? 1 : 0), "%H:%M", &zone);
  if (end == nullptr || *end != '\0' || (*rest != 'Z' && *rest != '+' && *rest != '-')) return std::nullopt;
  const auto ahead = std::int64_t{zone.tm_hour * 60 + zone.tm_min} * (*rest == '-' ? -60 : 60);
  return (std::int64_t{::timegm(&broken)} - ahead) * 1000 + milliseconds;
}

}  // namespace zkr::cli
