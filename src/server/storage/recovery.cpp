#include "server/storage/recovery.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "server/storage/checksum.hpp"
#include "server/storage/log_file.hpp"
#include "server/storage/record_codec.hpp"
#include "server/storage/snapshot.hpp"
#include "server/storage/snapshot_source.hpp"

namespace zkr::backend {

namespace {

class no_watchers final : public change_sink {
  void created(std::string_view, acl_id, std::string_view, acl_id) override {}
  void removed(std::string_view, acl_id, std::string_view, acl_id) override {}
  void data_changed(std::string_view, acl_id) override {}
};

bool changes_znodes(const transaction_record& record) noexcept {
  if (const auto* multi = std::get_if<multi_record>(&record)) {
    return !has_failed(*multi) && !std::ranges::all_of(multi->operations, [](const operation_record& one) {
      return std::holds_alternative<check_record>(one);
    });
  }
  return std::holds_alternative<create_record>(record) || std::holds_alternative<remove_record>(record) ||
         std::holds_alternative<set_data_record>(record);
}

class loader {
 public:
  loader(const data_folder& from, database& into, load_options options)
      : from_(from), into_(into), options_(std::move(options)) {}

  result<recovered> run() {
    auto snapshots = from_.list_snapshots();
    if (!snapshots) return std::move(snapshots).error();
    auto logs = from_.list_logs();
    if (!logs) return logs.error();
    if (snapshots->empty() && logs->empty()) {
      report_.fresh = true;
      return report_;
    }
    if (snapshots->empty()) {
      return error(errc::io_error, "open", from_.snapshots(),
                   "there are transaction logs, but no snapshot to apply them to");
    }
    while (true) {
      if (auto failed = load_snapshot(*snapshots); !failed) return std::move(failed).error();
      report_.lacked_acls = !node_without_acl(into_).empty();
      // Lists the logs again, because a running server may have started a new log while the snapshot was loaded. The
      // snapshot may hold some transactions of that new log.
      logs = from_.list_logs();
      if (!logs) return logs.error();
      if (auto failed = replay(*logs); !failed) return std::move(failed).error();
      if (auto failed = check_skipped(); !failed) return std::move(failed).error();
      if (auto failed = check_name(); !failed) return std::move(failed).error();
      if (into_.last_zxid() >= report_.incomplete_until) report_.incomplete_until.reset();
      report_.contradicts_digest =
          !report_.incomplete_until && report_.digest && !has_digest(into_.nodes(), *report_.digest);
      const std::string open = node_without_acl(into_);
      if (open.empty()) return report_;
      error why(errc::io_error, "read", report_.snapshot,
                "the ACL of " + open + " is missing from the snapshot and from the logs that follow it");
      while (!snapshots->empty() && snapshots->back().zxid >= report_.snapshot_zxid) snapshots->pop_back();
      if (snapshots->empty()) return why;
      report_.notes.push_back("skipped a snapshot: " + why.message());
      report_.transactions = 0;
      report_.log_bytes = 0;
      report_.digest.reset();
    }
  }

 private:
  result<void> load_snapshot(const std::vector<data_file>& all) {
    std::optional<error> last;
    for (auto one = all.rbegin(); one != all.rend(); ++one) {
      if (one->zxid > options_.up_to) continue;
      database attempt;
      bool ends_early = false;
      auto loaded = load_snapshot_file(from_, *one, attempt, &ends_early);
      if (loaded && options_.exactly && loaded->until > options_.up_to) continue;
      if (loaded) {
        into_ = std::move(attempt);
        report_.snapshot = one->path;
        report_.snapshot_zxid = one->zxid;
        report_.incomplete_until = loaded->until;
        recorded_ = loaded->recorded;
        if (std::next(one) != all.rend()) reached_by_others_ = std::next(one)->zxid;
        return {};
      }
      const bool is_being_written = one == all.rbegin() && ends_early && may_be_written();
      if (!is_being_written) {
        report_.notes.push_back("skipped a snapshot: " + loaded.error().message());
        if (!skipped_ && !starts_epoch(one->zxid)) skipped_ = *one;
      }
      last = std::move(loaded).error();
    }
    if (last) return *last;
    return error(errc::io_error, "open", from_.snapshots(), "no snapshot is old enough");
  }

  // Fails if a damaged snapshot was skipped, and the older snapshot and the logs do not reach its zxid. The damaged
  // snapshot may come from a restore, which no log records, so its data would be lost.
  result<void> check_skipped() const {
    if (!skipped_ || options_.exactly || into_.last_zxid() >= skipped_->zxid) return {};
    return error(
        errc::io_error, "read", skipped_->path,
        fmt::format("the snapshot is damaged, and the other files end earlier, at {:#x}. No file was changed. "
                    "Use another copy of the snapshot, or move it out of the directory to accept the older state",
                    into_.last_zxid()));
  }

  // Fails if the zxid in the snapshot's name is later than its content. For example, the date in a copy named
  // snapshot.20261220 is read as a zxid. The server would take that old copy for the newest snapshot, and skip the later
  // transactions.
  result<void> check_name() const {
    const bool is_later_than_all =
        recorded_ && *recorded_ < reached_by_others_ && reached_by_others_ < report_.snapshot_zxid;
    if (!(is_later_than_all || lacks_logged_) || starts_epoch(report_.snapshot_zxid)) return {};
    return error(
        errc::io_error, "read", report_.snapshot,
        fmt::format("the name of the snapshot stands for transaction {:#x}, but its content ends at {:#x}, and "
                    "it would hide the later transactions of other files. If it is a backup, move it out of "
                    "the directory",
                    report_.snapshot_zxid, *recorded_));
  }

  // Replays the logs that begin after the snapshot. The log before those is replayed too, because it may end after the
  // snapshot.
  result<void> replay(std::vector<data_file> logs) {
    const auto behind = std::find_if(logs.begin(), logs.end(),
                                     [this](const data_file& one) { return one.zxid > report_.snapshot_zxid; });
    if (behind != logs.begin()) logs.erase(logs.begin(), std::prev(behind));
    while (!logs.empty() && logs.back().zxid > options_.up_to) logs.pop_back();
    if (auto failed = set_headless_aside(logs); !failed) return failed;
    for (std::size_t i = 0; i < logs.size() && !is_there(); ++i) {
      if (auto failed = replay(logs[i], i + 1 == logs.size()); !failed) return failed;
    }
    return {};
  }

  // Whether a load with `options_.exactly` has reached the zxid `up_to`. Later entries are ignored, even if damaged.
  bool is_there() const noexcept { return options_.exactly && into_.last_zxid() == options_.up_to; }
  bool may_be_written() const { return options_.may_be_written && options_.may_be_written(); }
  bool repairs() const noexcept { return options_.at_ends == load_options::ends::repair; }
  bool tolerates_torn_tail(bool last) const noexcept { return last && options_.at_ends != load_options::ends::keep; }

  result<void> replay(const data_file& log, bool last) {
    const auto opened = from_.files().open(log.path, last && repairs() ? open_mode::write : open_mode::read);
    if (!opened) return opened.error();
    report_.logged_until = std::max(report_.logged_until.value_or(0), log.zxid - 1);
    log_reader entries(**opened, log.path);
    if (auto failed = entries.start(); !failed) return failed;
    while (!is_there()) {
      const auto payload = entries.next();
      if (!payload.has_value()) return payload.error();
      if (!*payload) break;
      if (auto failed = apply(log, entries.offset(), **payload); !failed) return failed;
    }
    if (is_there()) return {};
    return check_end(log, **opened, entries, last);
  }

  result<void> apply(const data_file& log, std::uint64_t offset, std::string_view payload) {
    const auto decoded = decode_payload(payload);
    if (!decoded) return damage(log.path, offset, "the entry cannot be decoded");
    const std::int64_t zxid = decoded->what.header.zxid;
    reached_by_others_ = std::max(reached_by_others_, zxid);
    report_.logged_until = zxid;
    if (recorded_ && *recorded_ < zxid && zxid < report_.snapshot_zxid) {
      // The snapshot's name claims that it includes this transaction, but the zxid recorded inside the snapshot is earlier.
      // Apache may record 0 until a client changes a znode, so a recorded 0 counts only if this transaction changes znodes.
      lacks_logged_ = lacks_logged_ || *recorded_ != 0 || changes_znodes(decoded->what.record);
    }
    if (zxid <= report_.snapshot_zxid) return {};
    const std::int64_t before = into_.last_zxid();
    if (zxid <= before) {
      return damage(log.path, offset, fmt::format("transaction {:#x} comes after {:#x}", zxid, before));
    }
    if (leaves_gap(before, zxid)) {
      return damage(log.path, offset, fmt::format("transactions {:#x} to {:#x} are missing", before + 1, zxid - 1));
    }
    no_watchers nobody;
    into_.apply(decoded->what, nobody);
    // A failed request has no digest and changes nothing, so the previous digest stays valid.
    const bool changes = !std::holds_alternative<error_record>(decoded->what.record);
    if (decoded->digest || changes) report_.digest = decoded->digest;
    ++report_.transactions;
    report_.log_bytes += entry_head_bytes + payload.size() + sizeof(entry_end_byte);
    return {};
  }

  result<void> check_end(const data_file& log, file& opened, log_reader& entries, bool last) {
    const auto tail = entries.tail();
    if (!tail) return tail.error();
    if (tail->is == log_tail::kind::clean) return {};
    if (tail->is == log_tail::kind::growing) {
      if (options_.at_ends == load_options::ends::dry_run) return {};
      return damage(log.path, entries.offset(), tail->problem);
    }
    if (tail->is == log_tail::kind::damaged) {
      return damage(log.path, entries.offset(), tail->problem + (last ? recovery_advice() : ""));
    }
    // After a crash, Apache leaves an incomplete entry at the end of a log and starts a new log. Nothing is lost if the new
    // log continues without a gap in the zxids.
    if (!last || may_be_written()) return {};
    if (!tolerates_torn_tail(last)) return damage(log.path, entries.offset(), tail->problem);
    const auto aside = from_.name_aside(fmt::format("{}.from-byte-{}", log.path, entries.offset()));
    if (!aside) return aside.error();
    if (repairs()) {
      if (auto failed = move_tail_aside(opened, entries.offset(), tail->end, *aside); !failed) return failed;
    }
    report_.notes.push_back(fmt::format("truncated {} bytes at byte {} of {}: {}; the removed bytes are saved in {}",
                                        tail->end - entries.offset(), entries.offset(), log.path, tail->problem,
                                        *aside));
    return {};
  }

  // Returns the advice for the error about a damaged last log. It must not tell the operator to change the directory,
  // because the log can hold later transactions, and a server may be writing to it.
  std::string recovery_advice() const {
    if (may_be_written()) {
      return "; a server may be using this directory, and its memory may hold the only intact copy; change no "
             "file, stop its clients, and save its znodes with zkr export before you stop it";
    }
    return fmt::format(
        "; a crash cannot cause this damage, so a transaction may be lost. No file was changed. Use another copy of "
        "the file. If there is none, keep this directory, and create a new one with the transactions before the "
        "damage: zkr data restore DIR --to {:#x} -o NEW_DIR",
        into_.last_zxid());
  }

  // Moves the incomplete last entry of a log to the file `to`. The copy is on disk before the log is truncated. The zeros
  // after `end` are not copied.
  result<void> move_tail_aside(file& log, std::uint64_t offset, std::uint64_t end, const std::string& to) {
    const auto copy = from_.make(from_.logs(), to, [&](file& fresh) -> result<void> {
      constexpr std::uint64_t most = std::uint64_t{1} << 20U;
      for (std::uint64_t at = offset; at < end; at += most) {
        const auto piece = log.read(at, static_cast<std::size_t>(std::min(most, end - at)));
        if (!piece) return piece.error();
        if (auto failed = fresh.write(at - offset, *piece); !failed) return failed;
      }
      return {};
    });
    if (!copy) return copy.error();
    if (auto failed = log.truncate(offset); !failed) return failed;
    return log.sync();
  }

  // Sets aside trailing logs with an incomplete header. A server lost power while it created them, so they never
  // held a transaction.
  result<void> set_headless_aside(std::vector<data_file>& logs) {
    while (!logs.empty() && tolerates_torn_tail(true)) {
      const std::string& path = logs.back().path;
      const auto opened = from_.files().open(path, open_mode::read);
      if (!opened) return opened.error();
      const auto begin = (*opened)->read(0, log_header_bytes);
      if (!begin) return begin.error();
      const std::size_t written = begin->find_last_not_of('\0') + 1;
      if (begin->size() == log_header_bytes || begin->substr(0, written) != log_header().substr(0, written)) break;
      const auto aside = from_.name_aside(path);
      if (!aside) return aside.error();
      if (repairs()) {
        if (auto failed = from_.files().rename(path, *aside); !failed) return failed;
        if (auto failed = from_.files().sync_directory(from_.logs()); !failed) return failed;
      }
      if (!may_be_written()) {
        report_.notes.push_back(
            fmt::format("moved {} to {}: its {} bytes hold no transaction", path, *aside, begin->size()));
      }
      logs.pop_back();
    }
    return {};
  }

  const data_folder& from_;
  database& into_;
  load_options options_;
  recovered report_;
  std::optional<data_file> skipped_;      // The newest snapshot that could not be loaded.
  std::optional<std::int64_t> recorded_;  // The zxid that the loaded snapshot records. See snapshot_age.
  std::int64_t reached_by_others_ = 0;    // The last transaction of the logs and of the older snapshots.
  // A log has a transaction whose zxid is after the snapshot's content, but before the zxid in the snapshot's name.
  bool lacks_logged_ = false;
};

}  // namespace

result<snapshot_age> load_snapshot_file(const data_folder& from, const data_file& which, database& into,
                                        bool* ends_early) {
  const auto opened = from.files().open(which.path, open_mode::read);
  if (!opened) return opened.error();
  const auto complete = looks_complete(**opened, which.path);
  if (!complete.has_value()) return complete.error();
  if (ends_early != nullptr) *ends_early = !*complete;
  if (!*complete) return error(errc::io_error, "read", which.path, "the snapshot is incomplete");
  return read_snapshot(**opened, which.path, which.zxid, into, ends_early);
}

bool may_lack_logs(const data_folder& in) {
  const auto snapshots = in.list_snapshots();
  const auto logs = in.list_logs();
  if (!snapshots || !logs || snapshots->empty() || !logs->empty()) return false;
  const auto count_files = [&in](const std::string& directory) {
    return in.files().list(directory).value_or(std::vector<std::string>()).size();
  };
  // A directory that was filled by a restore or a download has a single snapshot, and needs no log. Any further file shows
  // that a server has used the directory. So does snapshot.0, which a new server writes.
  if (snapshots->front().zxid == 0 || count_files(in.snapshots()) > 1) return true;
  if (in.logs() != in.snapshots() && count_files(in.logs()) > 0) return true;
  // A standalone Apache server can use the directory without adding a file. At startup, it rewrites the snapshot under the
  // same name, and records no zxid inside. A snapshot without a recorded zxid therefore counts as a sign of use. This also
  // matches a snapshot that was downloaded from a server with no writes since its start.
  database state;
  const auto age = load_snapshot_file(in, snapshots->front(), state);
  return age && age->recorded.value_or(0) == 0;
}

result<void> check_servable(const data_folder& in, const recovered& loaded, const database& state) {
  if (loaded.fresh) return {};
  if ((!loaded.logged_until || loaded.logs_end_early()) && in.has_log_marker()) {
    return error(
        errc::io_error, "open", in.logs(),
        "transaction logs are missing, so the server would lose acknowledged writes; mount their disk, or name "
        "their directory with dataLogDir or --data-log. If they are lost, and you accept the older state of the "
        "snapshot, delete " +
            in.log_marker_path());
  }
  const std::string doubt = loaded.warning();
  if (doubt.empty()) return {};
  return error(
      errc::io_error, "open", loaded.snapshot,
      fmt::format("{}. Use another copy of the files. To accept this state, create a new directory from it: zkr "
                  "data restore DIR --to {:#x} --allow-incomplete -o NEW_DIR",
                  doubt, state.last_zxid()));
}

std::string node_without_acl(const database& in) {
  bool any = false;
  in.acls().for_each([&](acl_id, const acl_list& list) { any = any || list == missing_acl(); });
  std::string path;
  if (!any) return path;
  walk(in.nodes(), [&](const node& one) {
    if (path.empty() && in.acl_of(one) == missing_acl()) path = one.path;
  });
  return path;
}

bool recovered::logs_end_early() const noexcept {
  return logged_until && !logs_reach_snapshot() && !starts_epoch(snapshot_zxid);
}

std::string recovered::warning() const {
  if (contradicts_digest) {
    return "the loaded tree does not match the digest in the log; a log is missing, a file comes from another data "
           "directory, or Java's character set was neither UTF-8 nor ASCII";
  }
  if (!incomplete_until) return {};
  return fmt::format(
      "the snapshot holds parts of the transactions up to {:#x}, but the logs end earlier, so the state is not that of "
      "one moment; the files may have been copied from a running server",
      *incomplete_until);
}

result<recovered> load(const data_folder& from, database& into, load_options options) {
  return loader(from, into, std::move(options)).run();
}

}  // namespace zkr::backend
