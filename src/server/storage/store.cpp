#include "server/storage/store.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <limits>

#include "core/platform/system_calls.hpp"
#include "core/thread.hpp"
#include "server/storage/log_file.hpp"
#include "server/storage/record_codec.hpp"

namespace zkr::backend {
namespace {

// The pause after a snapshot, as a multiple of the snapshot's duration. Under the heaviest load, snapshots then use a fifth
// of a CPU. A restart replays at most five times as many transactions as are written during one snapshot.
constexpr int rest_after_snapshot = 4;
constexpr auto check_interval = std::chrono::seconds(1);

// A store that never deletes old files warns when its files reach either limit. For comparison, the lease renewals of one
// lock holder write 50 MB in ten days.
constexpr disk_usage smallest_pile{.snapshots = 5, .bytes = 50'000'000};
constexpr auto pile_warning_interval = std::chrono::hours(1);

error replaced_lock(const std::string& directory) {
  return error(errc::io_error, "check", directory,
               "the directory or its lock file was deleted or replaced while the server used it");
}

}  // namespace

result<std::unique_ptr<store>> store::open(std::unique_ptr<file_system> files, store_options options, database& into) {
  auto folder = data_folder::open(*files, options.data_dir, options.log_dir);
  if (!folder) return std::move(folder).error();
  std::unique_ptr<store> opened(new store(std::move(files), std::move(options), *std::move(folder)));
  opened->may_lack_logs_ = backend::may_lack_logs(opened->folder_);
  auto locks = opened->folder_.lock();
  if (!locks) return std::move(locks).error();
  opened->locks_ = *std::move(locks);
  const auto warnings = check_snapshots_aside(opened->folder_);
  if (!warnings) return warnings.error();
  auto report = opened->recover(into);
  if (!report) return std::move(report).error();
  if (auto failed = check_servable(opened->folder_, *report, into); !failed) return std::move(failed).error();
  if (report->logs_end_early()) opened->may_lack_logs_ = true;
  if (report->fresh) {
    if (auto failed = opened->folder_.remove_log_marker(); !failed) return std::move(failed).error();
  } else if (report->logs_reach_snapshot()) {
    opened->folder_.write_log_marker();
  }
  opened->report_ = *std::move(report);
  opened->report_.notes.insert(opened->report_.notes.end(), warnings->begin(), warnings->end());
  // A log is useless without a snapshot to apply it to, so write the snapshot first.
  const bool saves = opened->report_.fresh || opened->report_.lacked_acls;
  if (saves) {
    if (auto failed = save_snapshot(opened->folder_, into); !failed) return std::move(failed).error();
  }
  opened->since_snapshot_ = saves ? 0 : opened->report_.transactions;
  opened->bytes_since_snapshot_ = saves ? 0 : opened->report_.log_bytes;
  opened->figures_.snapshot_zxid = saves ? into.last_zxid() : opened->report_.snapshot_zxid;
  opened->durable_ = into.last_zxid();
  opened->needed_.add_snapshot(saves ? opened->folder_.snapshot_path(into.last_zxid()) : opened->report_.snapshot,
                               opened->figures_.snapshot_zxid);
  if (auto failed = opened->needed_.add_logs(opened->folder_, into.last_zxid()); !failed)
    return std::move(failed).error();
  return opened;
}

result<recovered> store::recover(database& into) const {
  const auto load_and_repair = [&]() -> result<recovered> {
    if (auto failed = folder_.remove_leftovers(); !failed) return std::move(failed).error();
    return load(folder_, into, {.at_ends = load_options::ends::repair});
  };
  auto loaded = load_and_repair();
  if (!options_.purge_at_start) return loaded;
  std::string note;
  if (loaded) {
    note = purge_before(*loaded, into);
  } else {
    // The load may have failed because the disk is full: the last log entry is then truncated, and there is no space to
    // repair it. Load the files read-only to find out which are obsolete, delete those files, and try again.
    if (auto failed = folder_.remove_leftovers(); !failed) return loaded;
    into = database();
    const auto foreseen = load(folder_, into, {.at_ends = load_options::ends::dry_run});
    if (!foreseen) return loaded;
    note = purge_before(*foreseen, into);
    into = database();
    loaded = load_and_repair();
  }
  if (loaded && !note.empty()) loaded->notes.push_back(std::move(note));
  return loaded;
}

// Deletes old files only after a clean load. If logs are missing or the load has a warning, the operator may need the old
// files to recover the data.
std::string store::purge_before(const recovered& loaded, const database& state) const {
  if (!loaded.logs_reach_snapshot() || !loaded.warning().empty()) return {};
  const auto purged = remove_old_files(folder_, options_.snapshots_kept, loaded.snapshot_zxid);
  if (!purged) return "old files could not be deleted: " + purged.error().message();
  // If the operator keeps more snapshots than the default, only the operator may decide to delete some to free space.
  if (options_.snapshots_kept > store_options().snapshots_kept) return {};
  const auto more = make_space(folder_, state, loaded.snapshot_zxid);
  if (!more) return "old files could not be deleted: " + more.error().message();
  if (*more == 0) return {};
  return "the disk was full, so the server has deleted the oldest " + std::to_string(*more) +
         " of the files that it would otherwise keep; enlarge the disk, or lower snapSizeLimitInKb";
}

store::store(std::unique_ptr<file_system> files, store_options options, data_folder folder)
    : files_(std::move(files)), options_(std::move(options)), folder_(std::move(folder)), log_(folder_) {}

void store::start(unique_function<void()> durable, unique_function<void(error)> failed,
                  std::function<void(store_event)> happened) {
  on_durable_ = std::move(durable);
  on_failed_ = std::move(failed);
  on_event_ = std::move(happened);
  log_thread_ = detail::start_thread("zkr-log", [this] { write_log(); });
  snapshot_thread_ = detail::start_thread("zkr-snapshot", [this] {
    // Lower this thread's priority. No client waits for a snapshot, so other threads come first if CPUs are scarce.
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(platform::thread_id()), 10);
    make_snapshots();
  });
}

void store::stop() noexcept {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_log();
  snapshot_wanted_.notify_one();
  if (log_thread_.joinable()) log_thread_.join();
  if (snapshot_thread_.joinable()) snapshot_thread_.join();
}

result<void> store::check_files() const {
  if (auto checked = needed_.check(); !checked || locks_.empty()) return checked;
  if (!locks_.front()->is_in_place()) return replaced_lock(folder_.snapshots());
  if (!locks_.back()->is_in_place()) return replaced_lock(folder_.logs());
  return {};
}

std::optional<error> store::why_incomplete() const {
  if (auto checked = check_files(); !checked) return std::move(checked).error();
  const std::lock_guard lock(mutex_);
  return incomplete_;
}

result<std::string> store::rescue(const database& state) const {
  if (auto found = files_->list(options_.data_dir); !found) return std::move(found).error();
  if (auto made = data_folder::open(*files_, options_.data_dir, options_.log_dir); !made)
    return std::move(made).error();
  return save_snapshot_aside(folder_, state);
}

void store::append(const transaction& what) {
  if (appended_.count++ == 0) appended_.first = what.header.zxid;
  appended_.last = what.header.zxid;
  const std::size_t start = appended_.entries.size();
  appended_.entries.append(entry_head_bytes, '\0');
  append_payload(appended_.entries, what);
  finish_entry(appended_.entries, start);
  waiting_bytes_ += appended_.entries.size() - start;
}

void store::batch::take(batch& more) {
  if (count == 0) {
    std::swap(*this, more);
  } else {
    entries += more.entries;
    last = more.last;
    count += more.count;
  }
  more.entries.clear();
  more.count = 0;
}

void store::submit() {
  if (appended_.count == 0) return;
  {
    const std::lock_guard lock(mutex_);
    submitted_.take(appended_);
  }
  wake_log();
}

void store::wake_log() noexcept {
  log_wanted_.fetch_add(1, std::memory_order_release);
  log_wanted_.notify_one();
}

journal_figures store::figures() const {
  const std::lock_guard lock(mutex_);
  return figures_;
}

void store::fail(error why, bool is_incomplete) {
  unique_function<void(error)> tell;
  {
    const std::lock_guard lock(mutex_);
    failed_ = true;
    if (is_incomplete) incomplete_ = why;
    std::swap(tell, on_failed_);
  }
  wake_log();
  snapshot_wanted_.notify_one();
  if (tell) tell(std::move(why));
}

result<void> store::restart(const database& state) {
  submit();
  const auto is_idle = [this] {
    const std::lock_guard lock(mutex_);
    return failed_ || waiting_bytes_ == 0;
  };
  while (!is_idle()) std::this_thread::sleep_for(std::chrono::microseconds(100));
  // The log marker tells the next start to expect a log for the newest snapshot. The new snapshot has no log until the next
  // write, so remove the marker.
  const bool had_marker = folder_.has_log_marker();
  auto saved = folder_.remove_log_marker();
  if (saved) saved = save_snapshot(folder_, state);
  if (!saved) {
    if (had_marker) folder_.write_log_marker();
    return saved;
  }
  needed_.add_snapshot(folder_.snapshot_path(state.last_zxid()), state.last_zxid());
  const std::lock_guard lock(mutex_);
  roll_ = true;
  figures_.snapshot_zxid = state.last_zxid();
  return {};
}

void store::write_log() {
  batch now;
  while (true) {
    const std::uint32_t seen = log_wanted_.load(std::memory_order_acquire);
    {
      const std::lock_guard lock(mutex_);
      if (failed_ || (stopping_ && submitted_.count == 0)) return;
      if (submitted_.count > 0) now.take(submitted_);
      if (now.count > 0 && std::exchange(roll_, false)) log_.roll();
    }
    if (now.count == 0) {
      // The thread waits on an atomic. A condition variable would lock the mutex on wakeup, and unlocking would cost a
      // system call.
      log_wanted_.wait(seen, std::memory_order_acquire);
      continue;
    }
    // `log_` notices if its open file is replaced. If `log_` has no open file, check the lock file instead, to find out
    // whether the log directory was replaced.
    const bool starts_log = !log_.is_open();
    if (starts_log && !locks_.back()->is_in_place()) return fail(replaced_lock(folder_.logs()), true);
    if (auto failed = log_.append(now.entries, now.first); !failed) {
      return fail(failed.error(), log_.was_changed());
    }
    if (starts_log && locks_.front()->is_in_place()) folder_.write_log_marker();
    needed_.add_log(log_.path(), log_.size(), now.last);
    waiting_bytes_ -= now.entries.size();
    {
      const std::lock_guard lock(mutex_);
      figures_.syncs.add(log_.last_sync());
      if (log_.last_sync() > options_.slow_sync) ++figures_.slow_syncs;
    }
    if (log_.last_sync() > options_.slow_sync && on_event_)
      on_event_({store_event::what::disk_was_slow, log_.last_sync()});
    durable_.store(now.last, std::memory_order_release);
    on_durable_();

    since_snapshot_ += now.count;
    bytes_since_snapshot_ += now.entries.size();
    if (is_snapshot_due()) {
      const std::lock_guard lock(mutex_);
      if (!making_ && boot_clock::now() >= next_snapshot_) {
        making_ = true;
        snapshot_zxid_ = now.last;
        since_snapshot_ = 0;
        bytes_since_snapshot_ = 0;
        // Start a new log, so that the snapshot is built from files that no longer change.
        log_.roll();
        snapshot_wanted_.notify_one();
      }
    }
    now = {};
  }
}

bool store::is_snapshot_due() const noexcept {
  return since_snapshot_ >= options_.snap_count ||
         (options_.snap_log_bytes != 0 && bytes_since_snapshot_ >= options_.snap_log_bytes);
}

void store::warn_if_files_pile_up() {
  const bool purges = options_.snapshots_kept != std::numeric_limits<std::size_t>::max();
  if (purges || boot_clock::now() < next_pile_warning_) return;
  const disk_usage usage = measure_files(folder_);
  const bool is_pile = usage.snapshots >= smallest_pile.snapshots || usage.bytes >= smallest_pile.bytes;
  {
    const std::lock_guard lock(mutex_);
    figures_.piled_up_bytes = is_pile ? usage.bytes : 0;
  }
  if (!is_pile) return;
  next_pile_warning_ = boot_clock::now() + pile_warning_interval;
  if (on_event_) on_event_({.kind = store_event::what::files_pile_up, .files = usage});
}

void store::make_snapshots() {
  warn_if_files_pile_up();
  std::unique_lock lock(mutex_);
  while (true) {
    const bool is_wanted =
        snapshot_wanted_.wait_for(lock, check_interval, [this] { return making_ || stopping_ || failed_; });
    if (stopping_ || failed_) return;
    const std::int64_t zxid = snapshot_zxid_;
    lock.unlock();
    if (auto checked = check_files(); !checked) return fail(std::move(checked).error(), true);
    if (!is_wanted) {
      warn_if_files_pile_up();
      lock.lock();
      continue;
    }
    const time_point before = boot_clock::now();
    bool has_loaded = false;
    auto done = snapshot_from_files(folder_, zxid, &has_loaded);
    const duration took = boot_clock::now() - before;
    if (!done) return fail(done.error(), !has_loaded);
    needed_.add_snapshot(folder_.snapshot_path(zxid), zxid);
    done = remove_old_files(folder_, options_.snapshots_kept, zxid);
    if (!done) return fail(std::move(done).error(), false);
    warn_if_files_pile_up();
    if (on_event_) on_event_({store_event::what::snapshot_made, took, zxid});
    lock.lock();
    figures_.snapshots.add(took);
    figures_.snapshot_zxid = zxid;
    next_snapshot_ = boot_clock::now() + rest_after_snapshot * took;
    making_ = false;
  }
}

}  // namespace zkr::backend
