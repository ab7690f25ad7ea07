#include "server/storage/data_folder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "core/ascii.hpp"

namespace zkr::backend {

namespace {

// The name must not begin with "log." or "snapshot.", or Apache would take the file for a log or a snapshot.
constexpr std::string_view temporary_prefix = "zkrecipes-new.";
constexpr std::string_view lock_name = "zkrecipes-lock";

std::string name_of(std::string_view kind, std::int64_t zxid) {
  return fmt::format("{}.{:x}", kind, static_cast<std::uint64_t>(zxid));
}

// Parses names such as "log.1f" and "snapshot.1f.gz". As in Apache, a suffix after the number is ignored.
std::optional<std::int64_t> zxid_in(std::string_view name, std::string_view kind) {
  if (name.substr(0, kind.size()) != kind || name.substr(kind.size(), 1) != ".") return std::nullopt;
  std::string_view digits = name.substr(kind.size() + 1);
  digits = digits.substr(0, digits.find('.'));
  std::int64_t zxid = 0;
  if (!detail::parse_into(digits, zxid, 16) || zxid < 0) return std::nullopt;
  return zxid;
}

std::string prefixed(std::string_view prefix, const std::string& path) {
  const std::size_t name = path.rfind('/') + 1;
  return path.substr(0, name) + std::string(prefix) + path.substr(name);
}
std::string temporary(const std::string& path) { return prefixed(temporary_prefix, path); }

}  // namespace

data_folder data_folder::at(file_system& files, const std::string& data_dir, const std::string& log_dir) {
  const std::string snapshots = data_dir + "/version-2";
  const std::string logs = log_dir + "/version-2";
  std::error_code missing;
  return {files, snapshots,
          log_dir.empty() || std::filesystem::equivalent(snapshots, logs, missing) ? snapshots : logs};
}

result<data_folder> data_folder::open(file_system& files, const std::string& data_dir, const std::string& log_dir) {
  const data_folder folder = at(files, data_dir, log_dir);
  for (const std::string& one : {folder.snapshots_, folder.logs_}) {
    if (auto failed = files.make_directory(one); !failed) return std::move(failed).error();
  }
  // Repeats at(), which can detect that both paths name one directory only once the directories exist.
  return at(files, data_dir, log_dir);
}

result<data_folder> data_folder::open_existing(file_system& files, const std::string& data_dir,
                                               const std::string& log_dir) {
  data_folder folder = at(files, data_dir, log_dir);
  for (const std::string& one : {folder.snapshots_, folder.logs_}) {
    if (auto found = files.list(one); !found) {
      return error(
          errc::io_error, "open", one,
          "the directory is missing; check that its disk is mounted, and only for a new server create it or enable "
          "datadir.autocreate: " +
              found.error().detail());
    }
  }
  return folder;
}

std::string data_folder::snapshot_path(std::int64_t zxid) const { return snapshots_ + "/" + name_of("snapshot", zxid); }
std::string data_folder::log_path(std::int64_t zxid) const { return logs_ + "/" + name_of("log", zxid); }

std::string data_folder::lock_path() const { return snapshots_ + "/" + std::string(lock_name); }

std::string data_folder::log_marker_path() const { return snapshots_ + "/" + std::string(log_marker_name); }

bool data_folder::has_log_marker() const {
  const auto names = files_->list(snapshots_);
  return names && std::find(names->begin(), names->end(), log_marker_name) != names->end();
}

void data_folder::write_log_marker() const {
  if (const auto made = files_->open(log_marker_path(), open_mode::create)) (void)files_->sync_directory(snapshots_);
}

result<void> data_folder::remove_log_marker() const {
  if (!has_log_marker()) return {};
  if (auto failed = files_->remove(log_marker_path()); !failed) return failed;
  return files_->sync_directory(snapshots_);
}

result<std::vector<data_file>> data_folder::list(const std::string& directory, std::string_view kind) const {
  const auto names = files_->list(directory);
  if (!names) return names.error();
  const std::string_view other = kind == "log" ? "snapshot" : "log";
  std::vector<data_file> found;
  for (const std::string& name : *names) {
    const auto path = fmt::format("{}/{}", directory, name);
    if (const auto zxid = zxid_in(name, kind)) {
      // Skips a copy such as log.1.bak if log.1 exists too, because the same transactions would be replayed twice.
      const auto plain = name_of(kind, *zxid);
      const bool is_copy = kind == "log" && name != plain && std::ranges::binary_search(*names, plain);
      if (!is_copy) found.push_back({*zxid, path});
    }
    if (snapshots_ != logs_ && zxid_in(name, other)) {
      return error(errc::io_error, "open", path,
                   fmt::format("found a {} in the directory for {}s; check whether dataDir and dataLogDir are swapped",
                               other, kind));
    }
  }
  std::stable_sort(found.begin(), found.end(), [](const data_file& a, const data_file& b) { return a.zxid < b.zxid; });
  return found;
}

result<std::vector<data_file>> data_folder::list_snapshots() const { return list(snapshots_, "snapshot"); }
result<std::vector<data_file>> data_folder::list_logs() const { return list(logs_, "log"); }

result<std::vector<std::unique_ptr<folder_lock>>> data_folder::lock() const {
  std::vector<std::unique_ptr<folder_lock>> locks;
  for (const std::string* one : {&snapshots_, &logs_}) {
    if (!locks.empty() && snapshots_ == logs_) break;
    auto taken = files_->lock(*one + "/" + std::string(lock_name));
    if (!taken) return std::move(taken).error();
    locks.push_back(*std::move(taken));
  }
  return locks;
}

result<std::string> data_folder::name_aside(const std::string& path, std::string_view prefix) const {
  const std::string directory = path.substr(0, path.rfind('/'));
  const auto taken = files_->list(directory);
  if (!taken) return taken.error();
  const std::string wanted = prefixed(prefix, path);
  std::string name = wanted;
  const auto is_taken = [&] {
    return std::find(taken->begin(), taken->end(), name.substr(directory.size() + 1)) != taken->end();
  };
  for (int more = 2; is_taken(); ++more) name = fmt::format("{}.{}", wanted, more);
  return name;
}

result<void> data_folder::remove_leftovers() const {
  for (const std::string* directory : {&snapshots_, &logs_}) {
    const auto names = files_->list(*directory);
    if (!names) return names.error();
    for (const std::string& name : *names) {
      if (name.substr(0, temporary_prefix.size()) != temporary_prefix) continue;
      if (auto failed = files_->remove(*directory + "/" + name); !failed) return failed;
    }
    if (snapshots_ == logs_) break;
  }
  return {};
}

bool data_folder::lacks_space(const std::string& directory, std::uint64_t bytes) const {
  return files_->lacks_space(temporary(directory + "/probe"), bytes);
}

result<std::unique_ptr<file>> data_folder::begin(const std::string& path) const {
  return files_->open(temporary(path), open_mode::create);
}

result<void> data_folder::publish(const std::string& directory, const std::string& path, file& made) const {
  if (auto failed = made.sync(); !failed) return failed;
  if (auto failed = files_->rename(temporary(path), path); !failed) return failed;
  return files_->sync_directory(directory);
}

}  // namespace zkr::backend
