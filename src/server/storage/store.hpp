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
  std::string log_dir;                           ///< Empty: the same.
  std::uint64_t snap_count = 100'000;            ///< A snapshot after so many transactions, or a little later. > 0.
  std::size_t snapshots_kept = 3;                ///< > 0. With the largest value, the store never purges.
  duration slow_sync = std::chrono::seconds(1);  ///< Of a sync that takes longer, an operator is told.
  std::uint64_t snap_log_bytes = 0;              ///< Also a snapshot after so many bytes of log, unless it is 0.
  bool purge_at_start = false;                   ///< Whether `open` deletes old files, as a snapshot does.
};

/// What an operator should know of.
struct store_event {
  enum class what { disk_was_slow, snapshot_made, files_pile_up } kind;
  duration took{};
  std::int64_t zxid = 0;  ///< Of the snapshot.
  disk_usage files = {};  ///< For `files_pile_up`.
};

/// A data folder in use: a journal that writes on a thread of its own, and makes snapshots on another.
///
/// Transactions that are submitted while others are being written wait, and go to the disk together. The first error
/// ends it: nothing is durable any more, nothing is tried again.
///
/// @par Threads  `append`, `submit`: one. The others: any.
class store final : public journal {
 public:
  /// Locks the folder and loads what it holds into `into`, which must be new. A folder without data gets its first
  /// snapshot.
  /// @par Errors  io_error: names the file and, for damage, the place. See also `check_servable`.
  static result<std::unique_ptr<store>> open(std::unique_ptr<file_system> files, store_options options, database& into);
  store(const store&) = delete;
  store& operator=(const store&) = delete;
  ~store() override { stop(); }

  [[nodiscard]] const recovered& report() const noexcept { return report_; }
  [[nodiscard]] const data_folder& folder() const noexcept { return folder_; }
  /// Whether the logs did not reach the snapshot that `open` loaded, so that later ones may be in another directory.
  [[nodiscard]] bool may_lack_logs() const noexcept { return may_lack_logs_; }

  /// Starts the threads, which call these: `durable` whenever it has moved, `failed` once, after which there is silence.
  /// `happened` is called on any of them.
  void start(unique_function<void()> durable, unique_function<void(error)> failed,
             std::function<void(store_event)> happened = {});
  /// Writes what was submitted, waits for a snapshot that is being made, ends the threads.
  void stop() noexcept;
  /// After `stop`: returns why the files may lack acknowledged transactions, so that the caller can save them from memory.
  [[nodiscard]] std::optional<error> why_incomplete() const;
  /// After `stop`: saves the znodes beside the files, and returns the path. No server starts there until the operator has
  /// chosen between them. It fails if the data directory itself is gone, because its disk may have been unmounted.
  result<std::string> rescue(const database& state) const;
  /// After `stop`: lets another server use the directories.
  void unlock() noexcept { locks_.clear(); }

  /// From now on a start finds this state, whatever the files held: its snapshot is on the disk when this returns. What
  /// they held stays there, as what was before.
  /// @param state  its zxid is greater than those of all transactions so far.
  /// @par Errors   io_error: nothing has changed.
  /// @par Threads  the one that appends.
  result<void> restart(const database& state);

  void append(const transaction& what) override;
  void submit() override;
  [[nodiscard]] std::int64_t durable() const noexcept override { return durable_.load(std::memory_order_acquire); }
  [[nodiscard]] bool is_behind() const noexcept override { return waiting_bytes_ > most_waiting_bytes; }
  /// @par Threads  any.
  [[nodiscard]] journal_figures figures() const override;

 private:
  static constexpr std::size_t most_waiting_bytes = std::size_t{16} << 20U;

  /// Entries one behind the other, and which they are.
  struct batch {
    std::string entries;
    std::int64_t first = 0;
    std::int64_t last = 0;
    std::uint64_t count = 0;
    void take(batch& more);
  };

  store(std::unique_ptr<file_system> files, store_options options, data_folder folder);
  /// Loads the files, repairs a torn end, and purges if the options ask for that.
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
  batch appended_;                          // of the thread that appends
  std::atomic<std::int64_t> durable_{0};
  std::atomic<std::size_t> waiting_bytes_{0};

  std::atomic<std::uint32_t> log_wanted_{0};  // moves when the log's thread has to look; not the other's affair

  mutable std::mutex mutex_;
  std::condition_variable snapshot_wanted_;
  batch submitted_;                         // guarded by mutex_
  bool stopping_ = false;                   // guarded by mutex_
  bool failed_ = false;                     // guarded by mutex_
  std::optional<error> incomplete_;         // guarded by mutex_
  bool roll_ = false;                       // guarded by mutex_: the next entries begin a file
  bool making_ = false;                     // guarded by mutex_: a snapshot is wanted or being made
  std::int64_t snapshot_zxid_ = 0;          // guarded by mutex_
  time_point next_snapshot_{};              // guarded by mutex_: none before
  journal_figures figures_;                 // guarded by mutex_
  std::uint64_t since_snapshot_ = 0;        // of the log's thread
  std::uint64_t bytes_since_snapshot_ = 0;  // of the log's thread
  time_point next_pile_warning_{};          // of the snapshots' thread
  log_writer log_;                          // of the log's thread
  std::thread log_thread_;
  std::thread snapshot_thread_;
};

}  // namespace zkr::backend
