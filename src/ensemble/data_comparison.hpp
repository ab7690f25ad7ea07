#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

// Servers that have applied the same transactions must have the same data. These functions find the servers that do not.
namespace zkr::testing {

/// The fingerprints of one server's data, such as digests. `by_zxid` maps a zxid to the fingerprint after that transaction.
struct data_summary {
  std::string server;
  std::map<std::int64_t, std::int64_t> by_zxid;
};

struct data_comparison {
  std::int64_t zxid = 0;                   ///< The transaction after which the servers were compared.
  std::vector<std::string> majority = {};  ///< Servers that agree, if they are more than half of the ensemble.
  std::vector<std::string> suspects = {};  ///< The compared servers outside `majority`. Empty if all agree.

  [[nodiscard]] bool differs() const noexcept { return !suspects.empty(); }
  /// A sentence that names the servers whose data differs.
  [[nodiscard]] std::string text() const;
  bool operator==(const data_comparison&) const = default;
};

/// Parses the reply to the four-letter command hash. It has a line "ZXID: DIGEST" for every 128th transaction.
[[nodiscard]] std::map<std::int64_t, std::int64_t> read_digests(std::string_view hash);

/// Compares the servers' fingerprints at the zxid that the most summaries contain. In a tie, the latest zxid is used.
/// Differences at earlier zxids are ignored, because a server may have copied the leader's data since then.
///
/// @param ensemble_size The number of servers in the ensemble, including those that have no summary.
[[nodiscard]] data_comparison compare_data(const std::vector<data_summary>& servers, std::size_t ensemble_size);

/// Whether this version of Apache ZooKeeper, such as "3.8.0", is known to lose committed writes when its leader changes.
[[nodiscard]] bool can_lose_committed_writes(std::string_view version);

}  // namespace zkr::testing
