#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <system_error>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/data/data_request.hpp"
#include "core/descriptor.hpp"
#include "core/platform/system_calls.hpp"
#include "server/storage/checksum.hpp"
#include "server/storage/inspection.hpp"
#include "server/storage/restoration.hpp"
#include "server/storage/snapshots.hpp"

namespace zkr::cli {
namespace {

int refuse_restore(const std::string& why) { return exit_with(exit_status::failure, "data: {}", why); }

struct past_moment {
  std::int64_t zxid = 0;
  std::int64_t time_ms = 0;
};

/// Scans the log up to the first transaction whose time is after `time_ms`, and keeps the transaction before it in `found`. So
/// no transaction up to `found` has a time after `time_ms`, even if the clocks went backwards.
struct moment_search {
  std::int64_t time_ms;
  std::optional<past_moment> found;
  std::optional<past_moment> first_later;

  void look_at(const backend::transaction_header& one) {
    if (first_later) return;
    (one.time_ms > time_ms ? first_later : found) = past_moment{one.zxid, one.time_ms};
  }
};

/// Returns the zxid for a time. On failure, it prints the reason on standard error and returns nothing.
std::optional<std::int64_t> find_moment(const backend::data_folder& in, std::int64_t time_ms) {
  moment_search search{time_ms, {}, {}};
  const auto logs =
      backend::visit_log(in, [&search](const backend::transaction& what) { search.look_at(what.header); });
  if (!logs) {
    print_error(logs.error());
    return std::nullopt;
  }
  if (!search.found) {
    refuse_restore(search.first_later ? fmt::format("the time in --to is too early; the logs begin at {} ({})",
                                                    utc(search.first_later->time_ms), hex(search.first_later->zxid))
                                      : "the logs contain no transactions");
    return std::nullopt;
  }
  for (const backend::file_report& one : *logs) {
    if (one.state != backend::file_report::condition::damaged || one.last_zxid != search.found->zxid) continue;
    refuse_restore(fmt::format(
        "{} is damaged after {} ({}), the last readable transaction before the requested time; use --to {} to restore "
        "up to that transaction",
        printable(one.file.path), hex(search.found->zxid), utc(search.found->time_ms), hex(search.found->zxid)));
    return std::nullopt;
  }
  std::optional<std::int64_t> later;
  if (search.first_later) later = search.first_later->zxid;
  if (const auto next = end_of_gap(in, search.found->zxid, later)) {
    refuse_restore(
        fmt::format("the logs may lack transactions between {0} ({1}) and {2}, so the state at the requested time is "
                    "unknown; use another server's directory, or --to {0}",
                    hex(search.found->zxid), utc(search.found->time_ms), hex(*next)));
    return std::nullopt;
  }
  return search.found->zxid;
}

/// Loads the state after `zxid`. With --allow-incomplete, falls back to the newest state in the files if that ends at `zxid`.
/// The fallback is inexact, because its snapshot already has some effects of later transactions that the logs lack.
result<backend::recovered> load_requested(const backend::data_folder& in, std::int64_t zxid,
                                          const folder_request& asked, backend::database& into) {
  auto exact = backend::load_moment(in, zxid, into);
  if (exact || !asked.allow_incomplete) return exact;
  auto last = backend::preview_recovery(in, into);
  if (last && last->incomplete_until && into.last_zxid() == zxid) return last;
  return exact;
}

/// Returns a zxid above all that the source's server has given out, so that fencing tokens keep rising.
/// @param known  The highest zxid in the restored state.
result<std::int64_t> zxid_after_restore(const backend::data_folder& source, std::int64_t known) {
  // The margin for zxids that the files do not show. The server may still be running, or may have run since the files were copied.
  constexpr std::int64_t unseen_transactions = 100'000'000;
  constexpr std::int64_t counter_bits = 0xffff'ffff;
  const auto logs = backend::visit_log(source, [](const backend::transaction&) {});
  if (!logs) return logs.error();
  const auto snapshots = source.list_snapshots();
  if (!snapshots) return snapshots.error();
  for (const auto& one : *logs) known = std::max({known, one.file.zxid, one.last_zxid});
  for (const auto& one : *snapshots) known = std::max(known, one.zxid);
  // Raise only the counter in the low 32 bits. A carry into the epoch would contradict the ensemble's acceptedEpoch files.
  return known + std::min(unseen_transactions, (known | counter_bits) - known);
}

/// The subdirectory of the output in which a restore writes its snapshot.
constexpr const char* unfinished_restore = "/unfinished-restore";

int refuse_output_in_use(const std::string& output) {
  std::error_code unreadable;
  // If version-2 is a directory, the restore got as far as its last step, and a server may have written to it since. The
  // message must then not advise removing the output.
  const bool is_unfinished = std::filesystem::exists(output + unfinished_restore, unreadable) &&
                             !std::filesystem::is_directory(output + "/version-2", unreadable);
  return refuse_restore(printable(output) +
                        (is_unfinished
                             ? " contains a restore that was interrupted or is still running; remove the directory, or "
                               "give --output a new one"
                             : " already exists and is not empty; give --output a new directory"));
}

/// Writes the snapshot into `staging`, and then puts its directory in the place of the file `placeholder`.
result<void> stage_and_publish(backend::file_system& files, const backend::database& state, const std::string& staging,
                               const std::string& placeholder) {
  const auto made = backend::data_folder::open(files, staging, "");
  if (!made) return made.error();
  if (auto saved = backend::save_snapshot(*made, state); !saved) return saved;
  const std::string& finished = made->snapshots();
  if (platform::exchange_paths(finished.c_str(), placeholder.c_str())) return {};
  // Some file systems, such as NFS, cannot exchange two names.
  if (auto removed = files.remove(placeholder); !removed) return removed;
  return files.rename(finished, placeholder);
}

/// Writes `state` as a new data directory. Until the snapshot is complete, version-2 is a regular file instead of a directory.
/// That file keeps a server from starting and serving an empty tree. It also keeps other restores out.
int write_restored(const backend::database& state, const std::string& output) {
  const auto files = backend::make_posix_file_system();
  if (const auto made = files->make_directory(output); !made) return print_error(made.error());
  const std::string placeholder = backend::data_folder::at(*files, output, "").snapshots();
  if (!detail::descriptor(::open(placeholder.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666))) {
    if (errno == EEXIST) return refuse_output_in_use(output);
    const char* const reason = std::strerror(errno);
    return refuse_restore(fmt::format("cannot write to {}: {}", printable(output), reason));
  }
  const std::string staging = output + unfinished_restore;
  auto done = files->sync_directory(output);
  if (done) done = stage_and_publish(*files, state, staging, placeholder);
  if (done) done = files->sync_directory(output);
  // After a failure, version-2 stays a regular file, so that no server starts on the incomplete directory.
  if (!done) return print_error(done.error());
  std::error_code ignored;
  std::filesystem::remove_all(staging, ignored);
  return exit_status::ok;
}

}  // namespace

int restore_folder(const folder_request& asked) {
  auto zxid = parse_zxid(asked.moment);
  const auto time_ms = parse_utc(asked.moment);
  if (!zxid && !time_ms) {
    return exit_with(exit_status::usage,
                     "data: --to: '{}' must be a zxid such as 0x1f, or a time such as 2026-03-01T09:30:00Z",
                     printable(asked.moment));
  }
  std::error_code unreadable;
  if (std::filesystem::exists(asked.output, unreadable) && !std::filesystem::is_empty(asked.output, unreadable)) {
    return refuse_output_in_use(asked.output);
  }
  const looked_at at(asked);
  if (!zxid) zxid = find_moment(at.folder(), *time_ms);
  if (!zxid) return exit_status::failure;
  backend::database state;
  const auto loaded = load_requested(at.folder(), *zxid, asked, state);
  if (!loaded) return print_error(loaded.error());
  if (const auto warning = loaded->warning(); !warning.empty()) {
    for (const auto& note : loaded->notes) print_message("data: warning: {}", printable(note));
    print_message("data: warning: {}", warning);
  }
  if (const int status = require_complete(loaded->warning().empty(), asked); status != exit_status::ok) return status;
  const auto raised = zxid_after_restore(at.folder(), loaded->incomplete_until.value_or(*zxid));
  if (!raised) return print_error(raised.error());
  // The restored state keeps its sessions, and with them their locks. The clients may still have valid leases on those locks.
  state.restore_zxid(*raised);
  if (const int status = write_restored(state, asked.output); status != exit_status::ok) return status;
  return print_after_change(
      fmt::format("{} has the state after transaction {}: {} sessions, {} nodes\n", printable(asked.output), hex(*zxid),
                  state.sessions().size(), state.nodes().size()),
      asked.output + " has the restored state");
}

}  // namespace zkr::cli
