#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "server/state/journal.hpp"
#include "server/storage/log_writer.hpp"
#include "server/storage/needed_files.hpp"
#include "server/storage/recovery.hpp"
#include "server/storage/snapshots.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr::backend {

struct store_options {
  std::string data_dir;
  std::string log_dir;                 ///< If empty, the same as `data_dir`.
  std::uint64_t snap_count = 100'000;  ///< Take a snapshot after at least this many transactions. Must be positive.
  std::size_t snapshots_kept = 3;      ///< Must be positive. With the largest value, the store never purges.
  duration slow_sync = std::chrono::seconds(1);  ///< A sync that takes longer is reported to the operator.
  std::uint64_t snap_log_bytes = 0;              ///< Also take a snapshot after this many bytes of log, unless it is 0.
  bool purge_at_start = false;                   ///< Whether old files are also deleted in `open`.
};

/// An event to report to the operator.
struct store_event {
  enum class what { disk_was_slow, snapshot_made, files_pile_up } kind;
  duration took{};
  std::int64_t zxid = 0;  ///< For `snapshot_made`.
  disk_usage files = {};  ///< For `files_pile_up`.
};

/// The journal of an open data directory. One thread writes the log, and another writes snapshots.
///
/// Transactions that are submitted during a write are written together afterwards (group commit). The first error is
/// final: no further transaction becomes durable, and nothing is retried.
///
/// Only one thread may call `append` and `submit`. Any thread may call the other functions.
class store final : public journal {
 public:
  /// Locks the directory and loads its data into `into`, which must be new. An empty directory gets its first snapshot.
  /// Fails with io_error, which names the file and, for damage, the offset. See also `check_servable`.
  static result<std::unique_ptr<store>> open(std::unique_ptr<file_system> files, store_options options, database& into);
  store(const store&) = delete;
  store& operator=(const store&) = delete;
  ~store() override { stop(); }

  [[nodiscard]] const recovered& report() const noexcept { return report_; }
  [[nodiscard]] const data_folder& folder() const noexcept { return folder_; }
  /// Whether `open` found snapshots of an earlier run, but no log. The logs of that run may be in another directory.
  [[nodiscard]] bool may_lack_logs() const noexcept { return may_lack_logs_; }

  /// Starts the threads, which run the callbacks. `durable` is called whenever more transactions are on disk. `failed`
  /// is called once, and the store then stops working. `happened` may be called on either thread.
  void start(unique_function<void()> durable, unique_function<void(error)> failed,
             std::function<void(store_event)> happened = {});
  /// Writes the submitted transactions, waits for a snapshot in progress, and joins the threads.
  void stop() noexcept;
  /// After `stop`: returns an error if the files may lack acknowledged transactions. The caller can then call `rescue`.
  [[nodiscard]] std::optional<error> why_incomplete() const;
  /// After `stop`: saves `state` as an extra snapshot, and returns its path. No server starts in the directory until the
  /// operator has chosen between that snapshot and the regular files. The call fails if the data directory itself is gone,
  /// because its disk may have been unmounted.
  result<std::string> rescue(const database& state) const;
  /// After `stop`: lets another server use the directories.
  void unlock() noexcept { locks_.clear(); }

  /// Replaces the stored state, so that the next start loads `state`. Its snapshot is on disk when this returns, and
  /// the older files are kept. The zxid of `state` must be greater than that of every transaction so far.
  ///
  /// After an io_error, nothing has changed. Call it only on the thread that appends.
  result<void> restart(const database& state);

  void append(const transaction& what) override;
  void submit() override;
  [[nodiscard]] std::int64_t durable() const noexcept override { return durable_.load(std::memory_order_acquire); }
  [[nodiscard]] bool is_behind() const noexcept override { return waiting_bytes_ > most_waiting_bytes; }
  /// Thread-safe.
  [[nodiscard]] journal_figures figures() const override;

 private:
  static constexpr std::size_t most_waiting_bytes = std::size_t{16} << 20U;

  /// Consecutive log entries, with their range of zxids.
  struct batch {
    std::string entries;
    std::int64_t first = 0;
    std::int64_t last = 0;
    std::uint64_t count = 0;
    void take(batch& more);
  };

  store(std::unique_ptr<file_system> files, store_options options, data_folder folder);
  /// Loads the files, repairs a truncated last log entry, and deletes old files if `purge_at_start` is set.
  result<recovered> recover(database& into) const;
  /// Deletes files that `loaded` makes obsolete. Returns a note for the operator, or "".
  [[nodiscard]] std::string purge_before(const recovered& loaded, const database& state) const;
  [[nodiscard]] bool is_snapshot_due() const noexcept;
  void warn_if_files_pile_up();
  void wake_log() noexcept;
  void write_log();
  void make_snapshots();
  void fail(error why, bool is_incomplete);
  /// Fails if a needed file has changed, or if a directory is no longer the one that this store has locked.
  [[nodiscard]] result<void> check_files() const;

  std::unique_ptr<file_system> files_;
  const store_options options_;
  const data_folder folder_;
  std::vector<std::unique_ptr<folder_lock>> locks_;
  recovered report_;
  bool may_lack_logs_ = false;
  needed_files needed_{*files_};
  unique_function<void()> on_durable_;
  std::function<void(store_event)> on_event_;
  unique_function<void(error)> on_failed_;  // guarded by mutex_: called once
  batch appended_;                          // used only by the thread that appends
  std::atomic<std::int64_t> durable_{0};
  std::atomic<std::size_t> waiting_bytes_{0};

  std::atomic<std::uint32_t> log_wanted_{0};  // incremented to wake the log thread, but not the snapshot thread

  mutable std::mutex mutex_;
  std::condition_variable snapshot_wanted_;
  batch submitted_;                         // guarded by mutex_
  bool stopping_ = false;                   // guarded by mutex_
  bool failed_ = false;                     // guarded by mutex_
  std::optional<error> incomplete_;         // guarded by mutex_
  bool roll_ = false;                       // guarded by mutex_; the next entries start a new file
  bool making_ = false;                     // guarded by mutex_; a snapshot is requested or in progress
  std::int64_t snapshot_zxid_ = 0;          // guarded by mutex_
  time_point next_snapshot_{};              // guarded by mutex_; the earliest time for the next snapshot
  journal_figures figures_;                 // guarded by mutex_
  std::uint64_t since_snapshot_ = 0;        // used only by the log thread
  std::uint64_t bytes_since_snapshot_ = 0;  // used only by the log thread
  time_point next_pile_warning_{};          // used only by the snapshot thread
  log_writer log_;                          // used only by the log thread
  std::thread log_thread_;
  std::thread snapshot_thread_;
};

}  // namespace zkr::backend
