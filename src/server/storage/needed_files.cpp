#include "server/storage/needed_files.hpp"

namespace zkr::backend {

error changed_file(const std::string& path) {
  return error(errc::io_error, "check", path, "the file was deleted, truncated or replaced while the server needed it");
}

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
  if (zxid < snapshot_zxid_) return;  // A restore has written a newer snapshot meanwhile.
  snapshot_zxid_ = zxid;
  std::erase_if(by_path_, [zxid](const auto& one) { return one.second.last <= zxid; });
  by_path_[path] = {size, zxid};
}

result<void> needed_files::check() const {
  std::unique_lock lock(mutex_);
  const auto all = by_path_;
  lock.unlock();  // The log writer needs the mutex, and must not wait for a slow snapshot disk.
  for (const auto& [path, known] : all) {
    if (files_.current_size(path).value_or(known.size) < known.size) return changed_file(path);
  }
  return {};
}

}  // namespace zkr::backend
