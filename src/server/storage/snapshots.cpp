#include "server/storage/snapshots.hpp"

#include <fmt/format.h>

#include "server/storage/recovery.hpp"
#include "server/storage/snapshot.hpp"

namespace zkr::backend {
namespace {

constexpr std::string_view saved_prefix = "zkrecipes-saved.";

result<void> save_snapshot_as(const data_folder& to, const std::string& path, const database& state) {
  const auto made = to.make(to.snapshots(), path, [&](file& fresh) { return write_snapshot(fresh, state); });
  if (!made) return made.error();
  return {};
}

}  // namespace

result<void> save_snapshot(const data_folder& to, const database& state) {
  return save_snapshot_as(to, to.snapshot_path(state.last_zxid()), state);
}

result<std::string> save_snapshot_aside(const data_folder& to, const database& state) {
  auto path = to.name_aside(to.snapshot_path(state.last_zxid()), saved_prefix);
  if (!path) return path;
  if (auto failed = save_snapshot_as(to, *path, state); !failed) return std::move(failed).error();
  return path;
}

std::vector<std::string> snapshots_aside(const data_folder& in) {
  std::vector<std::string> paths;
  for (const auto& name : in.files().list(in.snapshots()).value_or(std::vector<std::string>())) {
    if (name.starts_with(saved_prefix)) paths.push_back(fmt::format("{}/{}", in.snapshots(), name));
  }
  return paths;
}

result<void> snapshot_from_files(const data_folder& in, std::int64_t zxid) {
  database copy;
  load_options options;
  options.up_to = zxid;
  const auto loaded = load(in, copy, options);
  if (!loaded) return loaded.error();
  if (copy.last_zxid() != zxid) {
    return error(errc::io_error, "snapshot", in.snapshots(),
                 fmt::format("the logs end at transaction {:#x}, not {:#x}", copy.last_zxid(), zxid));
  }
  return save_snapshot(in, copy);
}

result<void> set_damaged_logs_aside(const data_folder& in, std::int64_t zxid) {
  auto logs = in.list_logs();
  if (!logs) return logs.error();
  for (;; logs->pop_back()) {
    database copy;
    const auto loaded = load(in, copy, {});
    if (loaded) return in.files().sync_directory(in.logs());
    if (logs->empty() || logs->back().zxid > zxid || logs->back().path != loaded.error().path()) return loaded.error();
    const auto aside = in.name_aside(logs->back().path);
    if (!aside) return aside.error();
    if (auto failed = in.files().rename(logs->back().path, *aside); !failed) return failed;
  }
}

namespace {

// The oldest snapshot that is kept; none where there are not more.
result<std::int64_t> oldest_kept(const data_folder& in, const std::vector<data_file>& snapshots, std::size_t keep) {
  for (auto one = snapshots.rbegin(); one != snapshots.rend(); ++one) {
    const auto opened = in.files().open(one->path, open_mode::read);
    if (!opened) return opened.error();
    const auto complete = looks_complete(**opened, one->path);
    if (!complete.has_value()) return complete.error();
    if (*complete && --keep == 0) return one->zxid;
  }
  return std::int64_t{-1};
}

}  // namespace

result<void> remove_old_files(const data_folder& in, std::size_t keep, std::int64_t last) {
  auto snapshots = in.list_snapshots();
  if (!snapshots) return snapshots.error();
  std::erase_if(*snapshots, [last](const data_file& one) { return one.zxid > last; });
  const auto logs = in.list_logs();
  if (!logs) return logs.error();
  const auto oldest = oldest_kept(in, *snapshots, keep);
  if (!oldest) return oldest.error();

  bool removed = false;
  for (const data_file& one : *snapshots) {
    if (one.zxid >= *oldest) break;
    if (auto failed = in.files().remove(one.path); !failed) return failed;
    removed = true;
  }
  // The log before the snapshot stays: Apache opens it, and it may hold what comes after the snapshot.
  for (std::size_t i = 0; i + 1 < logs->size() && (*logs)[i + 1].zxid <= *oldest; ++i) {
    if (auto failed = in.files().remove((*logs)[i].path); !failed) return failed;
    removed = true;
  }
  if (!removed) return {};
  if (auto failed = in.files().sync_directory(in.snapshots()); !failed) return failed;
  return in.files().sync_directory(in.logs());
}

}  // namespace zkr::backend
