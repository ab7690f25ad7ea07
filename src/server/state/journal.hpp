#pragma once

#include <cstddef>
#include <cstdint>

#include "server/state/timing.hpp"
#include "server/state/transaction.hpp"

namespace zkr::backend {

/// Statistics since the journal was opened.
struct journal_figures {
  timing syncs;
  std::uint64_t slow_syncs = 0;    ///< Syncs that exceeded the slow-fsync threshold.
  timing snapshots;                ///< Snapshots written since the start.
  std::int64_t snapshot_zxid = 0;  ///< The zxid of the newest snapshot.
  /// The total size of the snapshots and logs if the server has warned that they pile up, and otherwise 0.
  std::uint64_t piled_up_bytes = 0;
};

/// Stores transactions durably. No client may see the effect of a transaction before `durable` has reached its zxid.
class journal {
 public:
  virtual ~journal() = default;

  /// Appends the next transaction. The string views in `what` need to be valid only during the call.
  virtual void append(const transaction& what) = 0;
  /// Lets the journal start writing the appended transactions.
  virtual void submit() = 0;
  /// The highest zxid up to which all transactions are on disk.
  [[nodiscard]] virtual std::int64_t durable() const noexcept = 0;
  /// Whether the write backlog is so large that the server should stop reading requests.
  [[nodiscard]] virtual bool is_behind() const noexcept { return false; }
  [[nodiscard]] virtual journal_figures figures() const { return {}; }

 protected:
  journal() = default;
  journal(const journal&) = default;
  journal& operator=(const journal&) = default;
};

/// The size limit of a journal record: the most that Apache can read, minus room for headers.
inline constexpr std::size_t largest_record_bytes = 2'000'000;

}  // namespace zkr::backend
