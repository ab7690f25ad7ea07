#include "server/storage/snapshots.hpp"

#include <fmt/format.h>

#include "core/shell_word.hpp"
#include "server/storage/recovery.hpp"
#include "server/storage/snapshot.hpp"

namespace zkr::backend {
namespace {

// A server saves an extra snapshot if another program has changed its data files while it ran. The file's name starts with
// `undecided_prefix`, and the next server refuses to start until the operator chooses the data to keep. Release 0.2 uses
// `saved_prefix` instead, which only causes a warning.
constexpr std::string_view undecided_prefix = "zkrecipes-undecided.";
constexpr std::string_view saved_prefix = "zkrecipes-saved.";

std::string choices_for(const data_folder& in, const std::string& name) {
  using detail::shell_word;
  const auto path_of = [&in](const std::string& file) { return shell_word(in.snapshots() + "/" + file); };
  const std::string snapshot = name.substr(undecided_prefix.size());
  return fmt::format(
      "a server saved its znodes in this file, because its data files were changed while it ran. Choose which data to "
      "serve. To continue with the saved znodes, run `find {0}{1} -maxdepth 1 '(' -name 'log.*' -o -name 'snapshot.*' "
      "-o -name {5} ')' -exec mv -t \"$(mktemp -d {2})\" {{}} + && mv {3} {4}`. To use the other files instead, for "
      "example after a "
      "restore, run `rm {3}`",
      path_of(""), in.logs() == in.snapshots() ? "" : " " + shell_word(in.logs() + "/"), path_of("replaced-XXXXXX"),
      path_of(name), path_of(snapshot.substr(0, snapshot.find('.', snapshot.find('.') + 1))),
      data_folder::log_marker_name);
}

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
  auto path = to.name_aside(to.snapshot_path(state.last_zxid()), undecided_prefix);
  if (!path) return path;
  if (auto failed = save_snapshot_as(to, *path, state); !failed) return std::move(failed).error();
  return path;
}

result<std::vector<std::string>> check_snapshots_aside(const data_folder& in) {
  const auto names = in.files().list(in.snapshots());
  if (!names) return names.error();
  std::vector<std::string> warnings;
  for (const auto& name : *names) {
    const auto path = fmt::format("{}/{}", in.snapshots(), name);
    if (name.starts_with(undecided_prefix)) return error(errc::io_error, "open", path, choices_for(in, name));
    if (!name.starts_with(saved_prefix)) continue;
    warnings.push_back(path +
                       " holds the znodes of an earlier run, which the server has not loaded; delete the file if you "
                       "do not need them");
  }
  return warnings;
}

result<void> snapshot_from_files(const data_folder& in, std::int64_t zxid, bool* has_loaded) {
  database copy;
  load_options options;
  options.up_to = zxid;
  const auto loaded = load(in, copy, options);
  if (!loaded) return loaded.error();
  if (copy.last_zxid() != zxid) {
    return error(errc::io_error, "snapshot", in.snapshots(),
                 fmt::format("the logs end at transaction {:#x}, not {:#x}", copy.last_zxid(), zxid));
  }
  if (has_loaded != nullptr) *has_loaded = true;
  return save_snapshot(in, copy);
}

namespace {

/// Leaves out the files whose names no server writes, such as an operator's snapshot.1f.before-upgrade.
result<std::vector<data_file>> own_files(const data_folder& in, result<std::vector<data_file>> all) {
  if (!all) return all;
  std::erase_if(*all, [&in](const data_file& one) {
    const std::string snapshot = in.snapshot_path(one.zxid);
    return one.path != in.log_path(one.zxid) && one.path != snapshot && one.path != snapshot + ".gz" &&
           one.path != snapshot + ".snappy";
  });
  return all;
}

// Returns the zxid of the oldest snapshot to keep, or -1 if there are fewer than `keep` complete snapshots.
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

/// Removes the snapshots before `snapshot`, and the logs that end before `transaction`. Returns the number of files.
result<std::size_t> remove_files_before(const data_folder& in, std::int64_t snapshot, std::int64_t transaction) {
  const auto snapshots = own_files(in, in.list_snapshots());
  if (!snapshots) return snapshots.error();
  const auto logs = own_files(in, in.list_logs());
  if (!logs) return logs.error();
  std::size_t removed = 0;
  for (const data_file& one : *snapshots) {
    if (one.zxid >= snapshot) break;
    if (auto failed = in.files().remove(one.path); !failed) return std::move(failed).error();
    ++removed;
  }
  for (std::size_t i = 0; i + 1 < logs->size() && (*logs)[i + 1].zxid <= transaction; ++i) {
    if (auto failed = in.files().remove((*logs)[i].path); !failed) return std::move(failed).error();
    ++removed;
  }
  if (removed == 0) return removed;
  for (const std::string& directory : {in.snapshots(), in.logs()}) {
    if (auto failed = in.files().sync_directory(directory); !failed) return std::move(failed).error();
  }
  return removed;
}

}  // namespace

result<void> remove_old_files(const data_folder& in, std::size_t keep, std::int64_t last) {
  auto snapshots = own_files(in, in.list_snapshots());
  if (!snapshots) return snapshots.error();
  std::erase_if(*snapshots, [last](const data_file& one) { return one.zxid > last; });
  const auto oldest = oldest_kept(in, *snapshots, keep);
  if (!oldest) return oldest.error();
  // Keep the last log that begins before the snapshot. Apache opens it, and it may hold later transactions.
  if (const auto removed = remove_files_before(in, *oldest, *oldest); !removed) return removed.error();
  return {};
}

result<std::size_t> make_space(const data_folder& in, const database& state, std::int64_t loaded) {
  constexpr std::uint64_t bytes_per_node = 100;  // In addition to its path and data, rounded up.
  constexpr std::uint64_t request_bytes = std::uint64_t{1} << 20U;
  const std::uint64_t snapshot_bytes =
      static_cast<std::uint64_t>(state.nodes().approximate_bytes()) + bytes_per_node * state.nodes().size();
  const auto snapshots = in.list_snapshots();
  if (!snapshots) return snapshots.error();
  std::size_t total = 0;
  for (const data_file& oldest : *snapshots) {
    if (oldest.zxid > loaded) break;
    const bool for_snapshot = in.lacks_space(in.snapshots(), snapshot_bytes + request_bytes);
    if (!for_snapshot && !in.lacks_space(in.logs(), request_bytes)) break;
    // If only the disk of the logs is full, deleting a snapshot would free nothing there.
    const auto removed = remove_files_before(in, for_snapshot ? oldest.zxid : 0, oldest.zxid + 1);
    if (!removed) return removed.error();
    total += *removed;
  }
  return total;
}

disk_usage measure_files(const data_folder& in) {
  const auto snapshots = in.list_snapshots().value_or(std::vector<data_file>());
  const auto logs = in.list_logs().value_or(std::vector<data_file>());
  disk_usage usage{.snapshots = snapshots.size()};
  for (const auto* files : {&snapshots, &logs}) {
    for (const data_file& one : *files) usage.bytes += in.files().current_size(one.path).value_or(0);
  }
  return usage;
}

}  // namespace zkr::backend
