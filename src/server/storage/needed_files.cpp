#include "server/storage/needed_files.hpp"

#include <algorithm>

namespace zkr::backend {
namespace {

constexpr std::string_view file_was_changed = "the file was deleted, truncated or replaced while the server needed it";

}  // namespace

error changed_file(const std::string& path) {
  return error(errc::io_error, "check", path, std::string(file_was_changed));
}

bool is_changed_file(const error& why) { return why.detail() == file_was_changed; }

void needed_files::add_log(const std::string& path, std::uint64_t size, std::int64_t last) {
  const std::lock_guard lock(mutex_);
  if (last > snapshot_zxid_) by_path_[path] = {size, last};
}

result<void> needed_files::add_logs(const data_folder& folder, std::int64_t last) {
  const auto logs = folder.list_logs();
  if (!logs) return logs.error();
  for (auto log = logs->rbegin(); log != logs->rend(); ++log) {
    if (log->zxid > last) continue;
    add_log(log->path, files_.current_size(log->path).value_or(0), last);
    last = log->zxid - 1;
  }
  return {};
}

void needed_files::add_snapshot(const std::string& path, std::int64_t zxid) {
  const auto size = files_.current_size(path).value_or(0);
  const std::lock_guard lock(mutex_);
  if (zxid < snapshot_zxid_) return;  // A restore has overtaken it.
  snapshot_zxid_ = zxid;
  std::erase_if(by_path_, [zxid](const auto& one) { return one.second.last <= zxid; });
  by_path_[path] = {size, zxid};
}

result<void> needed_files::check() const {
  std::unique_lock lock(mutex_);
  const auto all = by_path_;
  lock.unlock();  // A slow disk for snapshots must not delay the log.
  for (const auto& [path, known] : all) {
    if (files_.current_size(path).value_or(known.size) < known.size) return changed_file(path);
  }
  return {};
}

bool needed_files::ends_with(const std::string& path) const {
  const auto size = files_.current_size(path);
  const std::lock_guard lock(mutex_);
  const auto newest = std::ranges::max_element(by_path_, {}, [](const auto& one) { return one.second.last; });
  return newest != by_path_.end() && newest->first == path && size == newest->second.size;
}

}  // namespace zkr::backend
